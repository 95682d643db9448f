package worker

import (
	"bytes"
	"context"
	"io"
	"os"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
)

// A checkpoint stores the attempt's output in the spool format. The next attempt replays it first,
// so that its output covers the whole task.

const (
	// maxBytesInPipes is an upper bound on the output that can be buffered in the pipes of both
	// streams and in their readers.
	maxBytesInPipes = 512 << 10
	// delayedWrite is how long a write must block to be considered delayed.
	delayedWrite = 10 * time.Millisecond
)

func (o *output) beginWrite(s wire.Stream) {
	o.mu.Lock()
	defer o.mu.Unlock()

	o.writtenAt = time.Now()
	o.writeBegan[s] = o.writtenAt
}

func (o *output) endWrite(s wire.Stream) {
	o.mu.Lock()
	defer o.mu.Unlock()

	if o.isDelayedLocked(s) {
		o.delayedAt = time.Now()
	}
	o.writeBegan[s] = time.Time{}
}

func (o *output) isDelayedLocked(s wire.Stream) bool {
	return !o.writeBegan[s].IsZero() && time.Since(o.writeBegan[s]) >= delayedWrite
}

// wasDelayedSince reports whether a write is currently delayed, or a delayed write ended after at.
func (o *output) wasDelayedSince(at time.Time) bool {
	if o == nil {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()

	return o.isDelayedLocked(wire.Stdout) || o.isDelayedLocked(wire.Stderr) || o.delayedAt.After(at)
}

func (o *output) setWrittenAt(at time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()

	o.writtenAt = at
}

// PrintedAt implements workdir.ResultSaver.
func (c *checkpoints) PrintedAt() time.Time {
	o := c.a.out.Load()
	if o == nil {
		return time.Time{}
	}

	o.mu.Lock()
	defer o.mu.Unlock()

	return o.writtenAt
}

// AwaitOutput waits for the output that is still in the program's pipes, where it piles up while a
// write is blocked on the master. It returns when no write has been delayed for lag, or when more
// output has been read than the pipes can hold. It implements workdir.ResultSaver.
func (c *checkpoints) AwaitOutput(ctx context.Context, lag time.Duration) {
	stdout, stderr := c.a.out.Load().totals()
	enough := stdout + stderr + maxBytesInPipes

	for {
		o := c.a.out.Load()
		stdout, stderr = o.totals()
		if !o.wasDelayedSince(time.Now().Add(-lag)) || stdout+stderr >= enough {
			return
		}

		select {
		case <-time.After(lag):
		case <-ctx.Done():
			return
		}
	}
}

// KeepOutput implements workdir.ResultSaver.
func (c *checkpoints) KeepOutput(ctx context.Context, last bool) (tasks.Content, error) {
	sp, spooledBytes, pieces, isWhole := c.a.output().snapshot()
	if !isWhole {
		return tasks.Content{}, errSpoolGone
	}

	var blocks []io.Reader
	if spooledBytes > 0 {
		f, err := os.Open(sp.path())
		if err != nil {
			return tasks.Content{}, err
		}
		defer f.Close()

		blocks = append(blocks, io.LimitReader(f, spooledBytes))
	}

	if len(pieces) > 0 {
		blocks = append(blocks, bytes.NewReader(encodeBlock(pieces)))
	}
	return c.KeepBlob(ctx, io.MultiReader(blocks...), spooledBytes, last)
}

// snapshot returns a consistent view of the output so far, as the first spooledBytes of the spool
// file followed by pieces. isWhole is false if some output is no longer kept.
func (o *output) snapshot() (sp *spool, spooledBytes int64, pieces []piece, isWhole bool) {
	o.spilling.Lock()
	defer o.spilling.Unlock()

	o.mu.Lock()
	isWhole = o.keepsAll
	sp = o.spool
	pieces = o.shareKeptLocked()
	o.mu.Unlock()

	if sp != nil {
		sp.mu.Lock()
		spooledBytes = sp.size
		sp.mu.Unlock()
	}
	return sp, spooledBytes, pieces, isWhole
}

// ReplayOutput implements workdir.ResultSaver.
func (c *checkpoints) ReplayOutput(ctx context.Context, r io.Reader) error {
	o := c.a.output()
	defer o.setWrittenAt(time.Time{})

	for ctx.Err() == nil {
		h, err := readBlockHeader(inOrder{r}, blockStart{})
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}

		pieces, err := h.readPieces(inOrder{r})
		if err != nil {
			return err
		}

		for _, p := range pieces {
			if p.Stream != wire.Stdout && p.Stream != wire.Stderr {
				return errSpoolDamaged
			}
			o.write(p.Stream, p.B)
		}
	}
	return context.Cause(ctx)
}

// inOrder adapts an io.Reader to io.ReaderAt for a caller that reads sequentially. It ignores the
// offset.
type inOrder struct{ io.Reader }

func (r inOrder) ReadAt(b []byte, _ int64) (int, error) { return io.ReadFull(r, b) }
