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
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/dircache"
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
	// Dir belongs to this cache alone. It is an absolute path, and is made with the first image.
	Dir string
	// User is the user of the tasks; nil: the agent's own. See Owner.
	User *process.User

	ImageBytes int64 // that the layers of one image may unpack to
	ImageFiles int64 // files, directories and links in the layers of one image

	// Budget removes unused layers. nil: they stay.
	Budget *budget.Budget
	// Fallbacks learns why a snapshot is needed whole, or is mounted again. It may be nil.
	Fallbacks *fallback.Log
	// Temporary says that no later agent uses Dir, so that layers need no sync.
	Temporary bool

	// OpenSnapshot and Unmounted are Open and Unmounted of lazyfs.Config.
	OpenSnapshot func(master, listing string) lazyfs.Source
	Unmounted    bool

	Logger *slog.Logger // nil: none
}

// Stats describes the contents of a Cache.
type Stats struct {
	Images   int   // that are unpacked
	InUse    int   // of these
	Bytes    int64 // of all layers, on the disk
	MaxBytes int64
}

// Cache has the unpacked images of a worker. Its methods may be called at the same time.
type Cache struct {
	cfg      Config
	uid, gid int        // the owner of the files
	apply    applyLayer // tests replace it
	dirs     *dircache.Cache
	views    *lazyfs.Views
	format   func() string // of the layers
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
		RemoveAll: workdir.RemoveAll,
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

// Trim removes the incomplete layers of earlier agents and the images of release 4, and applies the budget.
func (c *Cache) Trim() { c.dirs.Sweep() }

// Close ends the views, and waits for the removal of layers. No call of Acquire may run any more.
func (c *Cache) Close() {
	c.views.Close()
	c.dirs.Close()
}
