package rootfs

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/lazyfs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/dircache"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

const rootName = "root"

// The paths in the directory of a layer.
func rootDir(dir string) string   { return filepath.Join(dircache.Kept(dir), rootName) }
func usageFile(dir string) string { return filepath.Join(dircache.Kept(dir), "usage") }
func topMark(dir string) string   { return filepath.Join(dir, "top") }

// Image is an unpacked image. Its layers stay until Release.
type Image struct {
	// Label is the name of the image without its digest.
	Label string

	Listing *catalog.Listing // nil unless the image is a snapshot
	View    *lazyfs.Use      // set if the snapshot is mounted on demand, and so has no layers

	holds []*dircache.Hold // the lowest layer first
}

// Layers returns the lower directories for an overlay, the lowest first. The caller must not change their files.
func (img *Image) Layers() (dirs []string) {
	for _, h := range img.holds {
		dirs = append(dirs, rootDir(h.Dir()))
	}
	return dirs
}

// Suspect records that a use of the image has failed, so that Acquire looks for deleted files.
func (img *Image) Suspect() {
	for _, h := range img.holds {
		h.Suspect()
	}
}

// Release ends the use of the image. It releases the lowest layers last, so that they count as the
// most recently used, because more images share them.
func (img *Image) Release() {
	if img.View != nil {
		img.View.Close()
	}
	for _, h := range slices.Backward(img.holds) {
		h.Release()
	}
}

func (img *Image) isDeleted() bool { return slices.ContainsFunc(img.holds, (*dircache.Hold).IsDeleted) }

// Acquire returns an image, and first unpacks the layers that the cache lacks.
//
// Acquire gets the layers with a.Open. It reports its steps to a.Preparing, but leaves the final call with ""
// to the caller. If the image cannot be unpacked, the error is a *process.Error with the code SetupFailed.
// process.Failure gives the outcome for any error.
func (c *Cache) Acquire(ctx context.Context, a *execution.Attempt, v *tasks.ImageVariant) (*Image, error) {
	acquire := c.holdLayers
	if v.Snapshot {
		acquire = c.acquireSnapshot
	}

	img, err := acquire(ctx, a, v)
	if errors.Is(err, dircache.ErrDamaged) {
		img, err = acquire(ctx, a, v)
	}

	switch {
	case err == nil:
		return img, nil
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case isFetchError(err) && !dircache.IsFull(err):
		return nil, err
	}
	return nil, named(a, err)
}

func (c *Cache) holdLayers(ctx context.Context, a *execution.Attempt, v *tasks.ImageVariant) (*Image, error) {
	name, _, _ := strings.Cut(a.Task.Image.Name, "@")
	img := &Image{Label: phrase.OneLine(name, 100)}

	// A layer's files depend on the layers below it, so its key covers them too.
	key := sha256.New()
	fmt.Fprintf(key, "layers 1 %d:%d %s\n", c.uid, c.gid, c.format())

	for n, layer := range v.Layers {
		fmt.Fprintf(key, "%q\n", layer.Blob)
		u := &unpacking{
			cache: c,
			name:  fmt.Sprintf("layer %d of %d", n+1, len(v.Layers)),
			blob:  layer.Blob,
			below: *img,
			open:  func() (io.ReadCloser, error) { return a.Open(ctx, &layer) },
		}

		hold, err := c.dirs.Acquire(ctx, &dircache.Request{
			Key:     hex.EncodeToString(key.Sum(nil)),
			Label:   img.Label + ", " + u.name,
			Build:   u.run,
			Retries: func(err error, _ bool) bool { return isFetchError(err) }, // another attempt downloads from its own master, and may succeed
			Report:  a.Preparing,
		})
		if err != nil {
			img.Suspect()
			img.Release()
			return nil, err
		}
		img.holds = append(img.holds, hold)

		if n == len(v.Layers)-1 {
			markAsTop(hold)
		}
	}
	return img, nil
}

// markAsTop marks a layer as the top of an image, so that Stats counts the image. It ignores
// errors, which only make that count too low.
func markAsTop(h *dircache.Hold) {
	h.Memo(func() any { return os.WriteFile(topMark(h.Dir()), nil, 0o600) })
}

// named converts an error from unpacking an attempt's image into a SetupFailed error that includes
// the image's name.
func named(a *execution.Attempt, err error) error {
	text := err.Error()
	if dircache.IsFull(err) {
		text = "the disk with this worker's state directory is full; hint: free some space there, or use a smaller image"
	}

	return &process.Error{
		Code:  tasks.SetupFailed,
		Fault: tasks.FaultStart,
		Text:  phrase.Line(fmt.Sprintf("can't unpack image %.100s: %s", a.Task.Image.Name, text)),
		Err:   err,
	}
}
