package master

import (
	"errors"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/output"
)

// If a run keeps transcripts, a follower that attaches after the submission is a watcher. It reads
// the transcripts at its own pace, and tasks never wait for it.

// ErrLagged is returned by Follower.Next instead of io.EOF if the follower has missed some live
// output.
var ErrLagged = errors.New("some output was lost, because it was read too slowly and the agent had no space to keep it; hint: read it faster, or write it to an -out file")

// watching contains the fields of a cursor that are only used for reading transcripts.
type watching struct {
	reader     output.Reader
	attachedAt uint64 // how much output the attempt had when the follower attached
	hadEnded   bool   // the task had ended by then
	caughtUpAt uint64 // how much output it had at the last call of catchUpLocked
	skips      bool   // the next read returns only the head and tail
	rereads    bool   // a normal follower is reading an attempt's beginning from the transcript
}

// takesChunks reports whether f reads live output, which attempts must keep in memory until f has
// read it.
func (f *Follower) takesChunks() bool { return !f.muted && !f.watches }

// refillLocked puts the next output from the transcript into c.backlog. If that output is on disk,
// it returns a function that loads it instead.
func (f *Follower) refillLocked(c *cursor) (load func()) {
	t := c.t
	if f.muted || c.done || len(c.backlog) > 0 {
		return nil
	}
	if !f.watches {
		return f.rereadLocked(c)
	}

	if c.attempt != t.shown {
		if load := f.readLocked(c, c.previous); load != nil || c.offset > 0 {
			return load
		}
		c.enterShown(false)
	}

	hasAllStored := f.closed && !t.state().Final() && c.offset >= c.attachedAt
	if hasAllStored {
		return nil
	}
	return f.readLocked(c, t.output)
}

// rereadLocked refills the cursor of a normal follower that has to catch up from the transcript. At
// the end of the transcript, the follower returns to the output in memory.
func (f *Follower) rereadLocked(c *cursor) (load func()) {
	if !c.rereads || c.attempt != c.t.shown {
		return nil
	}

	load = f.readLocked(c, c.t.output)
	if load == nil && len(c.backlog) == 0 {
		c.rereads = false
		c.t.updateWindows()
	}
	return load
}

// hasWholeTranscript reports whether the attempt of t that clients see has a complete transcript.
func (t *task) hasWholeTranscript() bool {
	if t.output == nil {
		return false
	}

	x := t.transcriptOf(t.output)
	return x != nil && !x.IsCut && !x.HasGaps && !slices.ContainsFunc(x.Stored, t.run.m.cfg.Contents.Gone)
}

func hasCut(chunks []output.Chunk) bool {
	return slices.ContainsFunc(chunks, func(p output.Chunk) bool { return p.Cut > 0 })
}

// readLocked puts the next part of o into c.backlog, or returns a function that loads it from disk.
// o may be nil.
func (f *Follower) readLocked(c *cursor, o *output.Attempt) (load func()) {
	if o == nil {
		return nil
	}

	x := c.t.transcriptOf(o)
	if !c.skips {
		chunks, stored, ok := c.reader.Next(x)
		if stored != nil {
			return func() { f.loadSegment(c, stored) }
		}
		if ok {
			c.setBacklog(chunks)
			return nil
		}
	}

	c.skips = false
	f.catchUpLocked(c, o)
	return nil
}

// transcriptOf returns the transcript of an output of t, or nil.
func (t *task) transcriptOf(o *output.Attempt) *output.Transcript {
	if x := t.run.m.transcripts.kept[t.run.id][t.ID]; x != nil && o == t.output {
		return &x.Transcript
	}
	return o.Transcript
}

// loadSegment reads a stored segment. If it is gone or damaged, the follower gets a gap.
func (f *Follower) loadSegment(c *cursor, stored *tasks.Content) {
	m := f.run.m
	frames, err := m.cfg.Contents.Load(stored)
	if err == nil {
		frames, err = output.Decompress(frames)
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	c.skips = err != nil
	if err == nil {
		c.setBacklog(c.reader.ReadSegment(frames))
	}
}

// catchUpLocked advances c to the end of o using only the head and tail in memory. It marks the
// follower as lagged if that skips live output.
func (f *Follower) catchUpLocked(c *cursor, o *output.Attempt) {
	if c.caughtUpAt == o.Received {
		return
	}
	c.caughtUpAt = o.Received

	isShown := o == c.t.output
	backlog := o.Backlog()
	if isShown && c.loaded != nil {
		backlog = output.BacklogOf(c.loaded)
	}

	wasLive := isShown && !c.hadEnded && c.offset >= c.attachedAt
	c.setBacklog(c.reader.CatchUp(c.t.transcriptOf(o), backlog))
	c.offset = max(c.offset, o.Received)

	if wasLive && hasCut(c.backlog) {
		f.lagged = true
	}
}

func (c *cursor) setBacklog(chunks []output.Chunk) {
	c.backlog = chunks
	for _, p := range chunks {
		c.offset += uint64(len(p.Data))
	}
}

// Abridge limits the output that was written so far to the head and tail of each stream. Call it
// before Next.
func (f *Follower) Abridge() {
	f.run.m.mu.Lock()
	defer f.run.m.mu.Unlock()

	f.abridges = true
	for _, c := range f.cursors {
		c.skips = true
	}
}

// HasTranscripts reports whether f reads from transcripts, and all of its current tasks have
// complete ones.
func (f *Follower) HasTranscripts() bool {
	f.run.m.mu.Lock()
	defer f.run.m.mu.Unlock()

	for t := range f.cursors {
		if !t.hasWholeTranscript() {
			return false
		}
	}
	return f.watches
}
