package content

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/block"
	"github.com/scagent/scagent/tasks/store/squeeze"
)

// This file transfers blocks, the contents that package block keeps in memory.

const (
	// blockPatience is how long the fetch of a block is retried, and also how long its sender may
	// be silent.
	blockPatience = 30 * time.Second

	usualBlockBytes = 1<<20 + 64<<10
)

var blockPauses = backoff.Pauses{First: 50 * time.Millisecond, Max: 2 * time.Second}

type blockKey struct{}

// AsBlock returns a context that lets Put keep an upload in memory as a block, if the block store
// has space for it.
func AsBlock(ctx context.Context) context.Context { return context.WithValue(ctx, blockKey{}, true) }

// Put stores a client's upload, and returns its name and size.
func (s *Store) Put(ctx context.Context, r io.Reader) (name string, size int64, err error) {
	if ctx.Value(blockKey{}) == nil {
		return s.Blobs.Put(ctx, r, MaxBytes, blob.PutOptions{})
	}

	head := bytes.NewBuffer(make([]byte, 0, usualBlockBytes))
	if _, err := head.ReadFrom(io.LimitReader(r, block.MaxBytes+1)); err != nil {
		return "", 0, err
	}

	data := head.Bytes()
	if len(data) < cap(data)*3/4 {
		data = bytes.Clone(data)
	}
	if name := block.NewName(data); s.blocks.Add(name, data) {
		return name, int64(len(data)), nil
	}
	return s.Blobs.Put(ctx, io.MultiReader(head, r), MaxBytes, blob.PutOptions{})
}

// Withdraw undoes one Put.
func (s *Store) Withdraw(name string) {
	s.blocks.Drop(name)
	s.Blobs.Withdraw(name)
}

// Get opens a block, a blob or a tree of this node.
func (s *Store) Get(name string) (io.ReadSeekCloser, int64, error) {
	if data, found := s.blocks.Get(name); found {
		return openBlock{bytes.NewReader(data)}, int64(len(data)), nil
	}
	return s.Blobs.Open(name)
}

type openBlock struct{ *bytes.Reader }

func (openBlock) Close() error { return nil }

func (s *Store) serveBlock(w http.ResponseWriter, r *http.Request, name string) {
	data, found := s.blocks.Get(name)
	if !found {
		http.Error(w, "no such block", http.StatusNotFound)
		return
	}

	w.Header().Set("Content-Type", "application/octet-stream")
	squeeze.Serve(w, r, func(w http.ResponseWriter) { w.Write(data) })
}

// fetchBlock fetches a block from node, unless it is already here. It keeps the block, because a
// prefetch is followed by a second call. Cache.Evict removes it.
func (s *Store) fetchBlock(ctx context.Context, node string, c *tasks.Content) (io.ReadCloser, error) {
	if data, found := s.blocks.Get(c.Blob); found {
		return openBlock{bytes.NewReader(data)}, nil
	}
	if node == s.Node || c.Size < 0 || c.Size > block.MaxBytes {
		return nil, blob.ErrNotFound
	}

	data := make([]byte, c.Size)
	err := s.downloadBlock(ctx, node, c.Blob, data)

	for try, failed := 1, time.Now(); err != nil; try++ {
		if errors.Is(err, blob.ErrNotFound) || time.Since(failed) > blockPatience || !wake.Wait(ctx, time.After(blockPauses.Nth(try))) {
			return nil, cmp.Or(context.Cause(ctx), err)
		}
		err = s.downloadBlock(ctx, node, c.Blob, data)
	}

	s.blocks.Add(c.Blob, data)
	return openBlock{bytes.NewReader(data)}, nil
}

func (s *Store) downloadBlock(ctx context.Context, node, name string, data []byte) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(blockPatience, cancel)
	defer silence.Stop()

	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+node+Path+name, nil)
	if err != nil {
		return err
	}
	s.links.Accept(req)

	res, err := named{s.Client.Transport, s.Node}.RoundTrip(req)
	if err != nil {
		return err
	}
	s.links.Unpack(res, int64(len(data)))
	defer res.Body.Close()

	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("%w: the response was %s", blob.ErrNotFound, res.Status)
	}

	for piece := range slices.Chunk(data, 64<<10) {
		if _, err := io.ReadFull(res.Body, piece); err != nil {
			return err
		}
		silence.Reset(blockPatience)
	}
	res.Body.Read(make([]byte, 1)) // reading to EOF lets the connection be reused

	if !block.Matches(name, data) {
		return blob.ErrCorrupt
	}
	return nil
}
