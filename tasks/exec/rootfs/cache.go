package rootfs

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

// The defaults of a Config.
const (
	DefaultMaxBytes   = 20 << 30
	DefaultMaxAge     = 14 * 24 * time.Hour
	DefaultImageBytes = 64 << 30
	DefaultImageFiles = 2_000_000
)

// nobody is the id of the user and the group that stand in for root.
const nobody = 65534

// Config configures a Cache. A limit that is 0 has its default.
type Config struct {
	// Dir belongs to this cache alone. It is made with the first image, and only the agent's user can enter it.
	Dir string
	// User is the user of the tasks; nil: the agent's own. See Owner.
	User *process.User

	MaxBytes int64         // of all images; those in use and the last one used stay even above it
	MaxAge   time.Duration // since the last use of an image

	ImageBytes int64 // that the layers of one image may unpack to
	ImageFiles int64 // files, directories and links in the layers of one image

	// MakeRoom asks other caches on the disk to remove their unused entries, and reports whether they have
	// removed any. It may be nil.
	MakeRoom func() bool
	Logger   *slog.Logger // nil: none
}

// Stats describes the contents of a Cache.
type Stats struct {
	Images   int   // that are unpacked
	InUse    int   // of these
	Bytes    int64 // on the disk, roughly
	MaxBytes int64
}

// Cache has the unpacked images of a worker. Its methods may be called at the same time.
type Cache struct {
	cfg      Config
	uid, gid int        // the owner of the files
	apply    applyLayer // tests replace it

	load   sync.Once
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup // every goroutine of the cache

	// mu guards the fields below. It is held over the renaming of a directory, so that images matches the
	// disk, but never while an image is unpacked or removed.
	mu         sync.Mutex
	images     map[string]*image     // by key
	unpackings map[string]*unpacking // by key
	garbage    []string              // directories to remove
}

// image is an image on the disk.
type image struct {
	bytes   int64
	users   int
	used    time.Time
	stamped time.Time // the time of the last use as the disk has it
}

// New returns a cache. It does not touch the disk.
func New(cfg Config) *Cache {
	cfg.MaxBytes = cmp.Or(cfg.MaxBytes, DefaultMaxBytes)
	cfg.MaxAge = cmp.Or(cfg.MaxAge, DefaultMaxAge)
	cfg.ImageBytes = cmp.Or(cfg.ImageBytes, DefaultImageBytes)
	cfg.ImageFiles = cmp.Or(cfg.ImageFiles, DefaultImageFiles)
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))

	c := &Cache{
		cfg:        cfg,
		apply:      applyInHelper,
		images:     map[string]*image{},
		unpackings: map[string]*unpacking{},
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())

	c.uid, c.gid = os.Geteuid(), os.Getegid()
	if u := Owner(cfg.User); u != nil {
		c.uid, c.gid = int(u.UID), int(u.GID)
	}
	return c
}

// Owner returns the user who owns the files of images, and as whom programs run in them, if tasks run as u.
// That is u, except that it is never root. nil is the agent's own user.
func Owner(u *process.User) *process.User {
	isRoot := u == nil && os.Geteuid() == 0 || u != nil && u.UID == 0
	if isRoot {
		return &process.User{Name: "nobody", UID: nobody, GID: nobody}
	}
	return u
}

// Key names the files of an image as this cache unpacks them, in hex.
func (c *Cache) Key(v *tasks.ImageVariant) string {
	h := sha256.New()
	fmt.Fprintf(h, "rootfs 1 %d:%d\n", c.uid, c.gid)
	for _, layer := range v.Layers {
		fmt.Fprintf(h, "%q\n", layer.Blob)
	}
	return hex.EncodeToString(h.Sum(nil))
}

// Acquire returns the root directory of an image, and unpacks the image first if necessary. The directory
// stays until release is called. The caller must not change it.
//
// Acquire gets the layers with a.Open. It reports its steps to a.Preparing, but leaves the final call with ""
// to the caller. If the image cannot be unpacked, the error is a *process.Error with the code SetupFailed.
// process.Failure gives the outcome for any error.
func (c *Cache) Acquire(ctx context.Context, a *tasks.Attempt, v *tasks.ImageVariant) (root string, release func(), err error) {
	c.load.Do(c.scan)
	key := c.Key(v)

	for {
		u, err := c.useOrJoin(key, v)
		if err != nil {
			return "", nil, err
		}
		if u == nil {
			return c.root(key), sync.OnceFunc(func() { c.release(key) }), nil
		}

		// The image cannot be evicted before the attempt has left the unpacking.
		defer c.leave(u)
		if err := c.await(ctx, a, u); err != nil {
			return "", nil, err
		}
	}
}

// useOrJoin counts a user of the image and returns nil, or else returns the unpacking that the caller waits for.
func (c *Cache) useOrJoin(key string, v *tasks.ImageVariant) (*unpacking, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.ctx.Err() != nil {
		return nil, errClosed
	}

	if img := c.images[key]; img != nil {
		if _, err := os.Lstat(c.root(key)); err == nil {
			img.users++
			c.touchLocked(key, img)
			return nil, nil
		}
		c.discardLocked(key) // a person has cleared the cache
	}

	u := c.unpackings[key]
	if u == nil || u.ended() {
		u = c.startLocked(key, v)
	}
	u.waiters++
	return u, nil
}

func (c *Cache) release(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()

	img := c.images[key]
	if img == nil || img.users == 0 { // a person has cleared the cache
		return
	}
	img.users--
	c.touchLocked(key, img)

	if c.ctx.Err() == nil && c.discardOldLocked() {
		c.wg.Go(c.removeGarbage)
	}
}

// Stats describes the images on the disk.
func (c *Cache) Stats() Stats {
	c.load.Do(c.scan)

	c.mu.Lock()
	defer c.mu.Unlock()

	s := Stats{Images: len(c.images), MaxBytes: c.cfg.MaxBytes}
	for _, img := range c.images {
		s.Bytes += img.bytes
		if img.users > 0 {
			s.InUse++
		}
	}
	return s
}

// Close stops all unpacking, and waits until its files are removed. Complete images stay on the disk.
func (c *Cache) Close() {
	c.mu.Lock()
	c.cancel()
	c.mu.Unlock()

	c.wg.Wait()
}

func (c *Cache) dir(key string) string  { return filepath.Join(c.cfg.Dir, key) }
func (c *Cache) root(key string) string { return filepath.Join(c.cfg.Dir, key, rootName) }
