package image

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
)

// expiringLayers keeps a layer as long as an agent without space for a cache does.
type expiringLayers struct{ *blob.Store }

func (s expiringLayers) HasLayer(_ context.Context, hash string) (bool, error) {
	_, err := s.Images.RenewLayer(hash)
	return err == nil, nil
}

func (s expiringLayers) PutLayer(ctx context.Context, r io.Reader, size int64) (string, error) {
	hash, _, err := s.Put(ctx, r, size, blob.PutOptions{})
	return hash, err
}

// slowOrigin takes an hour for the layer with the content "slow".
type slowOrigin struct {
	origin
	contents map[string]string
}

func (o slowOrigin) openBlob(_ context.Context, hash string) (io.ReadCloser, error) {
	if o.contents[hash] == "slow" {
		time.Sleep(time.Hour)
	}
	return io.NopCloser(strings.NewReader(o.contents[hash])), nil
}

func TestLayersStayUntilLongPullEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, err := blob.Open(blob.Config{Dir: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()
		store.Put(t.Context(), strings.NewReader("old"), 3, blob.PutOptions{})

		from := slowOrigin{contents: map[string]string{}}
		var layers []tasks.Content
		for _, content := range []string{"old", "fast", "slow"} {
			hash := fmt.Sprintf("%x", sha256.Sum256([]byte(content)))
			from.contents[hash] = content
			layers = append(layers, tasks.Content{Blob: hash, Size: int64(len(content))})
		}

		image := &tasks.Image{Variants: []tasks.ImageVariant{{Layers: layers}}}
		if err := copyLayers(t.Context(), image, from, expiringLayers{store}, nil); err != nil {
			t.Fatal(err)
		}
		for hash, content := range from.contents {
			if !store.Has(hash) {
				t.Errorf("the layer %q is gone at the end of the pull", content)
			}
		}
	})
}
