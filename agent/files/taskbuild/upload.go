package taskbuild

import (
	"cmp"
	"context"

	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
)

// Upload uploads the shared contents that aren't embedded in the task. The Builder's other methods
// then use the same store.
func (b *Builder) Upload(ctx context.Context, store transfer.Store) error {
	b.store = store
	if err := b.packProject(); err != nil {
		return err
	}
	if err := b.packer.SendUploads(ctx, store); err != nil {
		return err
	}

	b.addParts()
	return nil
}

// UseCache lets the uploads of shared files use a cache.
func (b *Builder) UseCache(c *transfer.FileCache) { b.packer.Cache = c }

// UploadDescribed replaces the placeholders in Task by their contents. It may be called again after an error.
func (b *Builder) UploadDescribed(ctx context.Context) error {
	return b.packer.SendDescribed(ctx, b.store)
}

// Outdated returns the name of the first shared content that has changed since its placeholder was
// computed, or "".
func (b *Builder) Outdated() string { return b.packer.Outdated() }

// LiveStdin returns the standard input that remains to be streamed because it hadn't ended during
// Read, or nil.
func (b *Builder) LiveStdin() *transfer.LiveInput { return b.packer.Stdin }

// Release lets the agent remove the shared contents once their tasks have ended.
func (b *Builder) Release() { transfer.DropBlobs(b.store, b.TakeUploads()) }

// TakeUploads returns the hashes of the shared contents, and makes the caller responsible for
// releasing them.
func (b *Builder) TakeUploads() []string {
	hashes := b.packer.Uploaded
	b.packer.Uploaded = nil
	return hashes
}

// UploadFile uploads a file once, for use in the Contents of several items. The caller must release
// it. The returned content has a hash unless the file is empty.
func (b *Builder) UploadFile(ctx context.Context, path string) (content tasks.Content, _ error) {
	p := &transfer.Packer{Note: b.Note}
	if _, err := p.PackFile(path, &content); err != nil {
		return content, err
	}

	err := p.SendUploads(ctx, b.store)
	return content, err
}

func (b *Builder) uploadItem(ctx context.Context, item *Item, p *transfer.Packer) error {
	if err := p.SendUploads(ctx, cmp.Or(item.Store, b.store)); err != nil {
		transfer.DropBlobs(b.store, p.Uploaded)
		return err
	}

	item.Uploaded = p.Uploaded
	item.UploadedBytes = p.Size
	return nil
}
