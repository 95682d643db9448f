package rootfs

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/lazyfs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/internal/dircache"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/budget"
)

// The defaults of a Config.
const (
	DefaultImageBytes = 64 << 30
	DefaultImageFiles = 2_000_000
)

// nobody is the id of the user and the group that stand in for root.
const nobody = 65534

// Config configures a Cache. A limit that is 0 has its default.
type Config struct {
	// Dir is the absolute path of a directory that belongs to this cache alone. It is created when
	// the first image is unpacked.
	Dir string
	// User is the user that tasks run as, or nil for the agent's user. It determines who owns the
	// files (Owner).
	User *process.User

	ImageBytes int64 // limit on the total unpacked size of one image's layers
	ImageFiles int64 // limit on the files, directories and links in one image's layers

	// Budget evicts unused layers. If it is nil, they are never evicted.
	Budget *budget.Budget
	// Fallbacks records why a snapshot has to be downloaded in full or mounted again. It may be
	// nil.
	Fallbacks *fallback.Log
	// Temporary means that no later agent will use Dir, so layers needn't be synced to disk.
	Temporary bool

	// OpenSnapshot and Unmounted are passed to package lazyfs, as Config.Open and Config.Unmounted.
	OpenSnapshot func(master, listing string) lazyfs.Source
	Unmounted    bool

	Logger *slog.Logger // may be nil
}

// Stats describes the contents of a Cache.
type Stats struct {
	Images   int   // number of unpacked images
	InUse    int   // how many of them are in use
	Bytes    int64 // disk space used by all layers
	MaxBytes int64
}

// Cache stores a worker's unpacked images. It is safe for concurrent use.
type Cache struct {
	cfg      Config
	uid, gid int        // the owner of the files
	apply    applyLayer // tests replace it
	dirs     *dircache.Cache
	views    *lazyfs.Views
	format   func() string // returns the format of layers, which is part of their keys
}

// New returns a cache. It does not touch the disk.
func New(cfg Config) *Cache {
	cfg.ImageBytes = cmp.Or(cfg.ImageBytes, DefaultImageBytes)
	cfg.ImageFiles = cmp.Or(cfg.ImageFiles, DefaultImageFiles)

	c := &Cache{cfg: cfg, apply: applyInHelper, format: sync.OnceValue(layerFormat)}
	c.dirs = dircache.New(dircache.Config{
		Dir:       cfg.Dir,
		Kind:      budget.Image,
		Main:      rootName,
		Budget:    cfg.Budget,
		NoSync:    cfg.Temporary,
		RemoveAll: taskfs.RemoveAll,
		Logger:    cfg.Logger,
	})

	c.uid, c.gid = os.Geteuid(), os.Getegid()
	if u := Owner(cfg.User); u != nil {
		c.uid, c.gid = int(u.UID), int(u.GID)
	}

	c.views = lazyfs.New(lazyfs.Config{
		Open:      cfg.OpenSnapshot,
		UID:       c.uid,
		GID:       c.gid,
		Budget:    cfg.Budget,
		Fallbacks: cfg.Fallbacks,
		Unmounted: cfg.Unmounted,
	})
	return c
}

// Owner returns the user who owns the files of images and runs the programs in them, given that
// tasks run as u. This is u itself, except that "nobody" replaces root. nil stands for the agent's
// user.
func Owner(u *process.User) *process.User {
	isRoot := u == nil && os.Geteuid() == 0 || u != nil && u.UID == 0
	if isRoot {
		return &process.User{Name: "nobody", UID: nobody, GID: nobody}
	}
	return u
}

// Key returns a hex hash that identifies an image's files as this cache unpacks them.
func (c *Cache) Key(v *tasks.ImageVariant) string {
	h := sha256.New()
	fmt.Fprintf(h, "rootfs 1 %d:%d\n", c.uid, c.gid)
	for _, layer := range v.Layers {
		fmt.Fprintf(h, "%q\n", layer.Blob)
	}
	return hex.EncodeToString(h.Sum(nil))
}

// Stats describes the images on the disk.
func (c *Cache) Stats() Stats {
	layers := c.dirs.Entries()
	s := Stats{MaxBytes: c.cfg.Budget.Limit()}

	for _, layer := range layers {
		s.Bytes += layer.Bytes
		if _, err := os.Lstat(topMark(filepath.Join(c.cfg.Dir, layer.Key))); err != nil {
			continue
		}

		s.Images++
		if layer.InUse {
			s.InUse++
		}
	}
	return s
}

// Trim removes everything that earlier agents left in Config.Dir except complete layers, and
// applies the budget.
func (c *Cache) Trim() { c.dirs.Sweep() }

// Close unmounts the snapshots, and waits until evicted layers have been removed. Call it only
// after all calls of Acquire have returned.
func (c *Cache) Close() {
	c.views.Close()
	c.dirs.Close()
}
