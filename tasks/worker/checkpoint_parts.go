package worker

import (
	"context"
	"io"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// savedParts tracks the blobs of an attempt's tasks.CheckpointResults. The worker keeps each blob
// only until the master has it.
type savedParts struct {
	held     []tasks.Content
	atMaster []tasks.Content          // the blobs that the master has, as far as the worker knows
	latest   *tasks.CheckpointResults // the results in the newest copy
	isSaving bool                     // the runner is making a copy, which may use any of held
}

func hasBlob(parts []tasks.Content, c tasks.Content) bool {
	return slices.ContainsFunc(parts, func(part tasks.Content) bool { return part.Blob == c.Blob })
}

func (c *checkpoints) setSaving(isSaving bool) {
	c.a.w.mu.Lock()
	defer c.a.w.mu.Unlock()

	c.parts.isSaving = isSaving
	c.sweepPartsLocked()
}

// sweepPartsLocked discards the blobs that no checkpoint in c.waiting refers to. It does nothing
// while a checkpoint is being saved. After Close, it also does nothing if the journal has a
// checkpoint, because the worker will need the blobs after a restart.
func (c *checkpoints) sweepPartsLocked() {
	if c.parts.isSaving || c.a.w.closed && c.recorded != "" {
		return
	}

	var needed, held []tasks.Content
	for _, waiting := range c.waiting {
		needed = append(needed, waiting.Results.Parts()...)
	}

	for _, part := range c.parts.held {
		if hasBlob(needed, part) {
			held = append(held, part)
		} else {
			c.a.w.cfg.Checkpoints.Discard(&part)
		}
	}
	c.parts.held = held
}

// KeepPart implements workdir.ResultSaver.
func (c *checkpoints) KeepPart(ctx context.Context, r io.Reader, size int64, last bool) (tasks.Content, error) {
	part, err := c.take(ctx, r, size, last)
	if err != nil {
		return part, err
	}

	c.a.w.mu.Lock()
	defer c.a.w.mu.Unlock()

	c.parts.held = append(c.parts.held, part)
	return part, nil
}

// HasPart implements workdir.ResultSaver.
func (c *checkpoints) HasPart(part tasks.Content) bool {
	c.a.w.mu.Lock()
	defer c.a.w.mu.Unlock()

	return hasBlob(c.parts.held, part) || hasBlob(c.parts.atMaster, part)
}
