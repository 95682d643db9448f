package image

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// layersAtOnce is how many layers are copied at the same time.
const layersAtOnce = 3

var errDamaged = errors.New("the data is damaged: it doesn't match its digest; hint: push or save the image again")

// Progress reports how far an upload has got. It counts only the layers that the agent didn't
// already have.
type Progress struct {
	Layers, LayersDone int
	Bytes, BytesDone   int64
}

// meter adds up the progress of concurrent copies.
type meter struct {
	report func(Progress) // may be nil

	mu sync.Mutex
	Progress
}

func (m *meter) add(layers int, bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.LayersDone += layers
	m.BytesDone += bytes
	if m.report != nil {
		m.report(m.Progress)
	}
}

// copyLayers copies the layers of image that the store doesn't have yet.
func copyLayers(ctx context.Context, image *tasks.Image, from origin, to api.LayerStore, report func(Progress)) error {
	to, release := holdLayers(ctx, to)
	defer release()

	missing, err := missingLayers(ctx, image, to)
	if err != nil {
		return err
	}

	m := &meter{report: report}
	m.Layers = len(missing)
	for _, layer := range missing {
		m.Bytes += layer.Size
	}

	copies, ctx := errgroup.WithContext(ctx)
	copies.SetLimit(layersAtOnce)
	for _, layer := range missing {
		copies.Go(func() error {
			if err := copyLayer(ctx, layer, from, to, m); err != nil {
				return fmt.Errorf("layer %.12s: %w", layer.Blob, err)
			}
			return nil
		})
	}
	return copies.Wait()
}

// missingLayers returns the layers of image that store lacks, without duplicates.
func missingLayers(ctx context.Context, image *tasks.Image, store api.LayerStore) (missing []tasks.Content, err error) {
	for _, variant := range image.Variants {
		for _, layer := range variant.Layers {
			if slices.ContainsFunc(missing, func(c tasks.Content) bool { return c.Blob == layer.Blob }) {
				continue
			}

			has, err := store.HasLayer(ctx, layer.Blob)
			if err != nil {
				return nil, err
			}
			if !has {
				missing = append(missing, layer)
			}
		}
	}
	return missing, nil
}

func copyLayer(ctx context.Context, layer tasks.Content, from origin, to api.LayerStore, m *meter) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	m.add(0, 0)

	r, err := from.openBlob(ctx, layer.Blob)
	if err != nil {
		return err
	}
	defer r.Close()

	// Use a pipe instead of passing the reader to PutLayer, because an HTTP client may still be
	// reading the request body after it has returned.
	checked := &checkedReader{r: r, layer: layer, sum: sha256.New(), meter: m}
	body, pipe := io.Pipe()
	stored := make(chan error, 1)
	go func() {
		_, err := to.PutLayer(ctx, body, layer.Size)
		body.Close()
		stored <- err
	}()

	_, readErr := io.Copy(pipe, checked)
	pipe.CloseWithError(readErr)
	storeErr := <-stored

	switch {
	case readErr != nil && !errors.Is(readErr, io.ErrClosedPipe):
		return readErr
	case storeErr != nil:
		return fmt.Errorf("the agent couldn't store it: %w", storeErr)
	}
	m.add(1, 0)
	return nil
}

// checkedReader reads a layer and verifies it. If the size or the digest is wrong, it returns
// errDamaged instead of io.EOF.
type checkedReader struct {
	r     io.Reader
	layer tasks.Content
	sum   hash.Hash
	size  int64 // bytes read so far
	meter *meter
}

func (c *checkedReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.sum.Write(p[:n])
	c.size += int64(n)
	c.meter.add(0, int64(n))

	if c.size > c.layer.Size || err == io.EOF && !c.matches() {
		return 0, errDamaged
	}
	return n, err
}

func (c *checkedReader) matches() bool {
	return c.size == c.layer.Size && hex.EncodeToString(c.sum.Sum(nil)) == c.layer.Blob
}
