package agent

import (
	"bytes"
	"context"
	"errors"
	"io"

	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/agent/internal/keeper"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
)

// masterContents implements master.Contents. The embedded Store provides Hold, Release, Discard
// and Progress, and the cache implements retention.Versions.
type masterContents struct {
	*content.Store
	projectVersions
	term *keeper.Term // set only in the keepers' pool member
}

type projectVersions = blob.Cache

func (m masterContents) Fetch(ctx context.Context, node string, c *tasks.Content, how blob.Wishes) error {
	how.SkipsHash = how.SkipsHash && m.term == nil // the keepers compare their copies by hash
	return m.Receive(ctx, node, c, how)
}

func (m masterContents) Promise(ctx context.Context, files []*tasks.Content, probe bool) (done func(), err error) {
	return m.Blobs.Disk.Promise(ctx, files, probe)
}

// Sync makes c durable: on the keepers if this agent is their pool member, and otherwise on the
// local disk.
func (m masterContents) Sync(c *tasks.Content) error {
	if c.Holder != "" {
		return nil // a temporary file, which its task can recreate
	}
	if m.term != nil {
		return m.term.Sync(c.Blob)
	}
	return m.Store.Sync(c)
}

func (m masterContents) Load(c *tasks.Content) ([]byte, error) { return m.Value(c) }
func (m masterContents) Gone(c tasks.Content) bool             { return !m.Blobs.Has(c.Blob) }
func (m masterContents) Full(err error) bool                   { return errors.Is(err, blob.ErrFull) }
func (m masterContents) ReclaimProtected(n int64) int64        { return m.Blobs.Disk.FreeProtected(n) }
func (m masterContents) Reclaim(n int64) int64                 { return m.Blobs.Disk.Shrink(n) }
func (m masterContents) Settle()                               { m.Blobs.Disk.Settle() }

func (m masterContents) FreeBytes() int64 { return m.Blobs.Disk.FreeBytes() }

func (m masterContents) Keep(ctx context.Context, b []byte) (tasks.Content, error) {
	how := blob.PutOptions{Keep: blob.WhileHeld, SkipsHash: m.term == nil}
	hash, size, err := m.Blobs.Put(ctx, bytes.NewReader(b), int64(len(b)), how)
	return tasks.Content{Blob: hash, Size: size}, err
}

func (m masterContents) OpenBlob(hash string) (io.ReadCloser, error) {
	f, _, err := m.Blobs.Open(hash)
	return f, err
}
