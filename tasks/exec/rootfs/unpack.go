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
	"strconv"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

var errClosed = errors.New("the worker is closing")

// unpacking is the work on one image. It has a goroutine of its own, so that it outlasts the attempt that has
// started it. That goroutine cannot open layers, since each attempt reaches only its own master. It asks any
// attempt that waits.
type unpacking struct {
	key    string
	layers []tasks.Content
	cancel context.CancelFunc

	requests chan layerRequest
	done     chan struct{}
	err      error // set before done is closed

	// Cache.mu guards the fields below.
	waiters int
	step    string
	stepped chan struct{} // closed and replaced when step changes
}

// layerRequest asks an attempt to open a layer. The answer is nil if the attempt cannot.
type layerRequest struct {
	n      int
	answer chan io.ReadCloser
}

func (u *unpacking) ended() bool {
	select {
	case <-u.done:
		return true
	default:
		return false
	}
}

func (c *Cache) startLocked(key string, v *tasks.ImageVariant) *unpacking {
	ctx, cancel := context.WithCancel(c.ctx)
	u := &unpacking{
		key:      key,
		layers:   slices.Clone(v.Layers),
		cancel:   cancel,
		requests: make(chan layerRequest),
		done:     make(chan struct{}),
		step:     "receives the image",
		stepped:  make(chan struct{}),
	}
	c.unpackings[key] = u

	c.wg.Go(func() {
		u.err = c.unpackWithRoom(ctx, u)
		close(u.done)
	})
	return u
}

// leave ends the wait of an attempt. The last one stops the unpacking.
func (c *Cache) leave(u *unpacking) {
	c.mu.Lock()
	defer c.mu.Unlock()

	u.waiters--
	if u.waiters > 0 {
		return
	}

	u.cancel()
	if c.unpackings[u.key] == u {
		delete(c.unpackings, u.key)
	}
}

// await waits for the end of an unpacking. Meanwhile it reports the steps, and opens layers on request.
func (c *Cache) await(ctx context.Context, a *tasks.Attempt, u *unpacking) error {
	reported := ""
	for {
		c.mu.Lock()
		step, stepped := u.step, u.stepped
		c.mu.Unlock()

		if step != reported && a.Preparing != nil {
			a.Preparing(step)
			reported = step
		}

		select {
		case <-stepped:
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-u.done:
			return named(a, u.err)
		case request := <-u.requests:
			layer, err := a.Open(ctx, &u.layers[request.n])
			if err != nil && isFull(err) && c.makeRoom() {
				layer, err = a.Open(ctx, &u.layers[request.n])
			}
			if err != nil {
				request.answer <- nil
				return notReceived(ctx, a, request.n, err)
			}
			request.answer <- layer
		}
	}
}

func notReceived(ctx context.Context, a *tasks.Attempt, n int, err error) error {
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case isFull(err):
		return named(a, err)
	}
	return fmt.Errorf("fetch layer %d of the image: %w", n+1, err)
}

// named returns the error of an attempt whose image cannot be unpacked.
func named(a *tasks.Attempt, err error) error {
	if err == nil || errors.Is(err, errClosed) {
		return err
	}

	text := err.Error()
	if isFull(err) {
		text = "the disk of this worker's state directory is full; free some space there, or use a smaller image"
	}

	name := "the image"
	if a.Task != nil && a.Task.Image != nil {
		name = fmt.Sprintf("image %.100s", a.Task.Image.Name)
	}
	return &process.Error{
		Code:  tasks.SetupFailed,
		Fault: tasks.FaultStart,
		Text:  tasks.Line("cannot unpack " + name + ": " + text),
		Err:   err,
	}
}

func isFull(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }

// makeRoom empties this cache and the others, and reports whether that has freed any space.
func (c *Cache) makeRoom() bool {
	own := c.Evict()
	others := c.cfg.MakeRoom != nil && c.cfg.MakeRoom()
	return own || others
}

func (c *Cache) setStep(u *unpacking, step string) {
	c.mu.Lock()
	defer c.mu.Unlock()

	u.step = step
	close(u.stepped)
	u.stepped = make(chan struct{})
}

// unpackWithRoom unpacks an image, and tries once more if the disk was full of unused entries.
func (c *Cache) unpackWithRoom(ctx context.Context, u *unpacking) error {
	c.Trim()

	err := c.unpack(ctx, u)
	if isFull(err) && c.makeRoom() {
		err = c.unpack(ctx, u)
	}

	if err != nil && ctx.Err() != nil {
		return errClosed // or else no attempt waits
	}
	return err
}

func (c *Cache) unpack(ctx context.Context, u *unpacking) error {
	tmp := c.tmpDir()
	defer c.remove(tmp)

	root := filepath.Join(tmp, rootName)
	if err := c.makeRoot(root); err != nil {
		return err
	}

	var used usage
	for n := range u.layers {
		c.setStep(u, "receives the image")
		layer, err := u.open(ctx, n)
		if err != nil {
			return err
		}

		c.setStep(u, fmt.Sprintf("unpacks layer %d of %d", n+1, len(u.layers)))
		used, err = c.unpackLayer(ctx, root, layer, u.layers[n].Blob, used)
		layer.Close()
		if err != nil {
			return fmt.Errorf("layer %d of %d %w", n+1, len(u.layers), err)
		}
	}

	if err := os.WriteFile(filepath.Join(tmp, sizeName), []byte(strconv.FormatInt(used.Disk, 10)), 0o600); err != nil {
		return err
	}

	c.setStep(u, "writes the image to its disk")
	if err := syncAll(tmp); err != nil {
		return err
	}
	return c.commit(ctx, u.key, tmp, used.Disk)
}

func (c *Cache) makeRoot(root string) error {
	if err := os.MkdirAll(root, 0o700); err != nil {
		return err
	}
	if err := os.Chmod(root, 0o755); err != nil {
		return err
	}
	return os.Chown(root, c.uid, c.gid)
}

// open gets a layer from the first waiting attempt that can open it.
func (u *unpacking) open(ctx context.Context, n int) (io.ReadCloser, error) {
	request := layerRequest{n: n, answer: make(chan io.ReadCloser, 1)}
	for {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case u.requests <- request:
		}

		if layer := <-request.answer; layer != nil {
			return layer, nil
		}
	}
}

// unpackLayer applies one layer, and checks its hash. The text of an error continues "layer 1 of 2".
func (c *Cache) unpackLayer(ctx context.Context, root string, layer io.Reader, blob string, used usage) (usage, error) {
	o := &order{
		Root:     root,
		UID:      c.uid,
		GID:      c.gid,
		Used:     used,
		MaxBytes: c.cfg.ImageBytes,
		MaxFiles: c.cfg.ImageFiles,
	}

	hash := sha256.New()
	r, err := c.apply(ctx, o, io.TeeReader(layer, hash))
	if err != nil {
		return used, fmt.Errorf("is not unpacked: %w", err)
	}

	switch r.Problem {
	case damaged:
		return used, fmt.Errorf("is damaged (%s); build or save the image again", r.Detail)
	case outside:
		return used, fmt.Errorf("has a name that points outside the image (%s); build the image again without it", r.Detail)
	case tooManyBytes:
		return used, fmt.Errorf("takes the image above the limit of %s; use a smaller image", humanize.IBytes(uint64(o.MaxBytes)))
	case tooManyFiles:
		return used, fmt.Errorf("takes the image above the limit of %s files; use a smaller image", humanize.Comma(o.MaxFiles))
	case diskFull:
		return used, syscall.ENOSPC
	case failed:
		return used, fmt.Errorf("is not unpacked: %s", r.Detail)
	}

	// Other masters get this image by the hashes of its layers.
	if hex.EncodeToString(hash.Sum(nil)) != blob {
		return used, errors.New("is damaged (its bytes do not match its hash); submit the task again")
	}
	return r.Used, nil
}

// commit gives a complete image its name.
func (c *Cache) commit(ctx context.Context, key, tmp string, bytes int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	if err := ctx.Err(); err != nil { // a later unpacking of the image may have begun
		return err
	}
	if err := os.Rename(tmp, c.dir(key)); err != nil {
		return err
	}

	now := time.Now()
	c.images[key] = &image{bytes: bytes, used: now, stamped: now}
	return nil
}
