package rootfs

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/tasks/exec/fitness"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/internal/dircache"
)

// fetchError wraps an error from downloading a layer, as opposed to unpacking it.
type fetchError struct{ error }

func (e fetchError) Unwrap() error { return e.error }

func isFetchError(err error) bool { return errors.As(err, new(fetchError)) }

// unpacking is the job of unpacking one layer.
type unpacking struct {
	cache *Cache
	name  string // "layer 1 of 2"
	blob  string
	below Image
	open  func() (io.ReadCloser, error)
}

// run fills the entry of the layer.
func (u *unpacking) run(ctx context.Context, b *dircache.Build) error {
	err := u.unpack(ctx, b)
	if u.below.isDeleted() { // without its lower layers, this one may have missed whiteouts
		return dircache.ErrDamaged
	}
	return err
}

func (u *unpacking) unpack(ctx context.Context, b *dircache.Build) error {
	o, err := u.order(b.Dir())
	if err != nil {
		return err
	}
	if err := u.cache.makeRoot(o.Root); err != nil {
		return err
	}

	b.SetStep("is downloading the image")
	layer, err := u.open()
	if err != nil {
		return fetchError{fmt.Errorf("download %s: %w", u.name, err)}
	}
	defer layer.Close()

	b.SetStep("is unpacking " + u.name)
	used, err := u.cache.unpackLayer(ctx, o, layer, u.blob)
	if err != nil {
		return fmt.Errorf("%s %w", u.name, err)
	}
	if err := taskfs.RemoveAll(o.Work); err != nil {
		return err
	}

	text, err := json.Marshal(used)
	if err != nil {
		return err
	}
	return os.WriteFile(usageFile(b.Dir()), text, 0o600)
}

// order returns the helper's instructions for unpacking the layer into the cache entry at dir.
func (u *unpacking) order(dir string) (*order, error) {
	c := u.cache
	o := &order{
		Root:     rootDir(dir),
		Lower:    u.below.Layers(),
		Work:     filepath.Join(dir, "work"),
		UID:      c.uid,
		GID:      c.gid,
		MaxBytes: c.cfg.ImageBytes,
		MaxFiles: c.cfg.ImageFiles,
	}
	if len(o.Lower) == 0 {
		return o, nil
	}

	// The limits apply to the whole image.
	previous := u.below.holds[len(o.Lower)-1]
	text, err := os.ReadFile(usageFile(previous.Dir()))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, dircache.ErrDamaged
	}
	if err != nil {
		return nil, err
	}
	return o, json.Unmarshal(text, &o.Used)
}

func (c *Cache) makeRoot(root string) error {
	if err := os.Mkdir(root, 0o700); err != nil {
		return err
	}
	if err := os.Chmod(root, 0o755); err != nil {
		return err
	}
	return os.Chown(root, c.uid, c.gid)
}

// unpackLayer applies one layer, and checks its hash. Its error messages are worded to follow the
// layer's name, as in "layer 1 of 2 is damaged".
func (c *Cache) unpackLayer(ctx context.Context, o *order, layer io.Reader, blob string) (usage, error) {
	hash := sha256.New()
	r, err := c.apply(ctx, o, io.TeeReader(layer, hash))
	if err != nil {
		return usage{}, fmt.Errorf("failed: %w", err)
	}

	// An overlay that is mounted on a full disk is read-only, so its errors don't reveal that the
	// disk is full.
	if r.Problem == failed && fitness.Room(&workdir.Config{Root: c.cfg.Dir}, fitness.Fit) != fitness.Fit {
		r.Problem = diskFull
	}

	switch r.Problem {
	case damaged:
		return usage{}, fmt.Errorf("is damaged (%s); hint: build or save the image again", r.Detail)
	case outside:
		return usage{}, fmt.Errorf("contains a path that points outside the image (%s); hint: rebuild the image without it", r.Detail)
	case tooManyBytes:
		return usage{}, fmt.Errorf("puts the image over the limit of %s; hint: use a smaller image", humanize.IBytes(uint64(o.MaxBytes)))
	case tooManyFiles:
		return usage{}, fmt.Errorf("puts the image over the limit of %s files; hint: use a smaller image", humanize.Comma(o.MaxFiles))
	case diskFull:
		return usage{}, syscall.ENOSPC
	case failed:
		return usage{}, fmt.Errorf("failed: %s", r.Detail)
	}

	// Tasks from other masters will get this layer by its hash, so the hash must be right.
	if hex.EncodeToString(hash.Sum(nil)) != blob {
		return usage{}, errors.New("is damaged (its hash doesn't match); hint: resubmit the job")
	}
	return r.Used, nil
}
