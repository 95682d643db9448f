package worker

import (
	"context"
	"io"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// savedBlobs tracks the blobs of an attempt's tasks.CheckpointResults. The worker keeps each blob
// only until the master has it.
type savedBlobs struct {
	held     []tasks.Content
	atMaster []tasks.Content          // the blobs that the master has, as far as the worker knows
	latest   *tasks.CheckpointResults // the results in the newest copy
	isSaving bool                     // the runner is making a copy, which may use any of held
}

func hasBlob(blobs []tasks.Content, c tasks.Content) bool {
	return slices.ContainsFunc(blobs, func(blob tasks.Content) bool { return blob.Blob == c.Blob })
}

func (c *checkpoints) setSaving(isSaving bool) {
	c.a.w.mu.Lock()
	defer c.a.w.mu.Unlock()

	c.blobs.isSaving = isSaving
	c.sweepBlobsLocked()
}

// sweepBlobsLocked discards the blobs that no checkpoint in c.waiting refers to. It does nothing
// while a checkpoint is being saved. After Close, it also does nothing if the journal has a
// checkpoint, because the worker will need the blobs after a restart.
func (c *checkpoints) sweepBlobsLocked() {
	if c.blobs.isSaving || c.a.w.closed && c.recorded != "" {
		return
	}

	var needed, held []tasks.Content
	for _, waiting := range c.waiting {
		needed = append(needed, waiting.Results.Blobs()...)
	}

	for _, blob := range c.blobs.held {
		if hasBlob(needed, blob) {
			held = append(held, blob)
		} else {
			c.a.w.cfg.Checkpoints.Discard(&blob)
		}
	}
	c.blobs.held = held
}

// KeepBlob implements workdir.ResultSaver.
func (c *checkpoints) KeepBlob(ctx context.Context, r io.Reader, size int64, last bool) (tasks.Content, error) {
	blob, err := c.take(ctx, r, size, last)
	if err != nil {
		return blob, err
	}

	c.a.w.mu.Lock()
	defer c.a.w.mu.Unlock()

	c.blobs.held = append(c.blobs.held, blob)
	return blob, nil
}

// HasBlob implements workdir.ResultSaver.
func (c *checkpoints) HasBlob(blob tasks.Content) bool {
	c.a.w.mu.Lock()
	defer c.a.w.mu.Unlock()

	return hasBlob(c.blobs.held, blob) || hasBlob(c.blobs.atMaster, blob)
}
