package worker

import (
	"bytes"
	"context"
	"io"
	"os"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
)

// The output in a checkpoint has the format of a spool. The next attempt begins with it, so its output is that of the whole task.

const (
	// maxBytesInPipes is more than the pipes of both streams and their readers hold.
	maxBytesInPipes = 512 << 10
	// delayedWrite is the duration from which a write counts as delayed.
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

// wasDelayedSince reports whether a write is delayed, or was so after a time.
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

// AwaitOutput implements workdir.ResultSaver. A write that waits for the master leaves later output in the program's pipes.
// That has arrived when no write has waited for a while, or when more has arrived than pipes hold.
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
	return c.KeepPart(ctx, io.MultiReader(blocks...), spooledBytes, last)
}

// snapshot returns the output of one moment: the first bytes of the spool's file, and the pieces that follow them.
func (o *output) snapshot() (sp *spool, spooledBytes int64, pieces []piece, isWhole bool) {
	o.spilling.Lock()
	defer o.spilling.Unlock()

	o.mu.Lock()
	isWhole = o.keepsAll
	sp = o.spool
	pieces = slices.Clone(o.kept)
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

// inOrder is an io.ReaderAt for a caller that skips nothing.
type inOrder struct{ io.Reader }

func (r inOrder) ReadAt(b []byte, _ int64) (int, error) { return io.ReadFull(r, b) }
