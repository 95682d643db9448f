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

// KeepOutput implements workdir.ResultSaver.
func (c *checkpoints) KeepOutput(ctx context.Context) (tasks.Content, error) {
	o := c.a.output()

	o.mu.Lock()
	isWhole := o.keepsAll
	sp := o.spool
	pieces := slices.Clone(o.kept)
	o.mu.Unlock()

	if !isWhole {
		return tasks.Content{}, errSpoolGone
	}

	var blocks []io.Reader
	if sp != nil {
		f, err := os.Open(sp.path())
		if err != nil {
			return tasks.Content{}, err
		}
		defer f.Close()

		blocks = append(blocks, f)
	}

	if len(pieces) > 0 {
		blocks = append(blocks, bytes.NewReader(encodeBlock(pieces)))
	}
	return c.KeepPart(ctx, io.MultiReader(blocks...), 0, true)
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
