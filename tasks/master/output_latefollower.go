package master

import (
	"errors"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/output"
)

// A follower that is attached after the submission only watches, if the run has transcripts. It reads these at its own
// pace, and no task waits for it.

// ErrLagged takes the place of io.EOF for a follower that has missed new output.
var ErrLagged = errors.New("some output was lost, because it was read too slowly and the agent had no space to keep it; hint: read it faster, or write it to an -out file")

// watching is the part of a cursor that only a watcher uses.
type watching struct {
	reader     output.Reader
	attachedAt uint64 // the offset of the attempt when the follower was attached
	hadEnded   bool   // the task had ended by then
	caughtUpAt uint64 // its offset at the last call of catchUpLocked
	skips      bool   // the next read uses head and tail
	rereads    bool   // the follower is no watcher, but has turned to an attempt whose beginning only the transcript has
}

// takesChunks reports whether attempts keep their output in memory until f has read it.
func (f *Follower) takesChunks() bool { return !f.muted && !f.watches }

// refillLocked gives the cursor of a watcher its next output. If that is on disk, it returns the function that reads it.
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

// rereadLocked is refillLocked for other followers. They return to the chunks in memory at the end of the transcript.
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

// hasWholeTranscript reports whether the shown output of t has a transcript that lacks nothing.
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

// readLocked is refillLocked for the output of one attempt, which may be nil.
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

// catchUpLocked continues with the head and the tail of o.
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

// Abridge limits the output so far to the head and the tail of each stream. It is called before Next.
func (f *Follower) Abridge() {
	f.run.m.mu.Lock()
	defer f.run.m.mu.Unlock()

	f.abridges = true
	for _, c := range f.cursors {
		c.skips = true
	}
}

// HasTranscripts reports whether f reads its present tasks from transcripts that lack nothing.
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
