package workdir

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"runtime"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir/internal/homecache"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/dircache"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// HomeCaches preserves the caches that tools create in HOME, such as ~/.cache, from one task of a
// project to the next. It is safe for concurrent use. A nil *HomeCaches preserves nothing.
//
// A task in a project holds the two entries that package homecache describes. A task that has a GPU
// but no project holds one entry, which contains only kernelCaches.
type HomeCaches struct {
	dirs    *dircache.Cache
	times   timePlans
	holders *homecache.Holders

	projectDirs *dircache.Cache // see project_cachedirs.go
	turns       cacheTurns
}

// NewHomeCaches returns the value of Config.HomeCaches. The user of the tasks must be able to reach dir.
// projectDirs is where projects' cache directories are stored, on the same file system as Config.Root.
// The result is nil on Windows, where links need a privilege.
func NewHomeCaches(dir, projectDirs string, b *budget.Budget, logger *slog.Logger) *HomeCaches {
	if runtime.GOOS == "windows" {
		return nil
	}

	homes := dircache.Config{
		Dir:       dir,
		Kind:      budget.Home,
		Budget:    b,
		Mutable:   true,
		NoSync:    true,
		RemoveAll: taskfs.RemoveAll,
		Logger:    logger,
	}

	ofProjects := homes
	ofProjects.Dir = projectDirs
	ofProjects.Kind = budget.CacheDir
	ofProjects.Fragile = true

	return &HomeCaches{dirs: dircache.New(homes), holders: homecache.NewHolders(), projectDirs: dircache.New(ofProjects)}
}

// Sweep removes the incomplete entries that earlier agents left behind, and applies the budget.
func (c *HomeCaches) Sweep() {
	if c != nil {
		c.dirs.Sweep()
		c.projectDirs.Sweep()
	}
}

// Close waits until evicted entries have been removed. Call it only after all attempts have ended.
func (c *HomeCaches) Close() {
	if c != nil {
		c.dirs.Close()
		c.projectDirs.Close()
	}
}

// holdCaches returns the entries for an attempt in a project. It returns nil after an error, because a task
// works without caches too.
func (c *Config) holdCaches(ctx context.Context, a *execution.Attempt) *homecache.Held {
	if c.HomeCaches == nil {
		return nil
	}

	t := a.Task
	project, err := acquireEmpty(ctx, c.HomeCaches.dirs, c.keyOfCaches(a), labelOfCaches(t, t.Project.Path))
	if err != nil {
		return nil
	}
	shared, err := acquireEmpty(ctx, c.HomeCaches.dirs, c.keyOfOwner(a, "shared", identifyAcrossProjects), labelOfCaches(t, homecache.SharedLabel))
	if err != nil {
		project.Release()
		return nil
	}
	return c.HomeCaches.holders.Add(project, shared)
}

// acquireEmpty returns the entry with a key, which starts out empty.
func acquireEmpty(ctx context.Context, c *dircache.Cache, key, label string) (*dircache.Hold, error) {
	return c.Acquire(ctx, &dircache.Request{
		Key:   key,
		Label: label,
		Build: func(context.Context, *dircache.Build) error { return nil },
	})
}

// keyOfCaches returns the key of the project's entry. It stays the same when the project's image is
// rebuilt, as a build directory does on the user's host.
func (c *Config) keyOfCaches(a *execution.Attempt) string {
	return c.keyOfOwner(a, fmt.Sprintf("project %q", a.Task.Project.Path), func(i *tasks.Image) string { return i.Name })
}

// identifyAcrossProjects tells images apart by their digest, because a name such as ./image.tar
// means something else in each project. A snapshot goes by its name, since it is always the owner's
// own system, and every installed package changes its digest.
func identifyAcrossProjects(i *tasks.Image) string {
	if i.IsSnapshot() {
		return i.Name
	}
	return cmp.Or(i.Digest, i.Name)
}

// OwnerOf identifies the owner of an attempt's job in cache keys. A job's record may have no owner,
// and its master and submitter then stand in for one.
func OwnerOf(a *execution.Attempt) string { return cmp.Or(a.Task.Owner, a.CallerID+" "+a.Task.By) }

// keyOfOwner returns the cache key of one of the job owner's entries. scope says which one. The key
// also differs for each image, whose compiled files may not work elsewhere, and for each -run-as
// user.
func (c *Config) keyOfOwner(a *execution.Attempt, scope string, identify func(*tasks.Image) string) string {
	t := a.Task

	h := sha256.New()
	fmt.Fprintf(h, "owner %q\n%s\n", OwnerOf(a), scope)
	if t.Image != nil {
		fmt.Fprintf(h, "image %q\n", identify(t.Image))
	}
	if c.User != nil {
		fmt.Fprintf(h, "user %d\n", c.User.UID)
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// labelOfCaches returns the text that "scagent cache" shows for an entry.
func labelOfCaches(t *tasks.Task, label string) string {
	if t.Image != nil {
		label += ", " + t.Image.Name
	}
	return phrase.Shorten(phrase.Line(label), 200)
}

// heldCachesKey is the context key for a *homecache.Held. The context carries it through Environments
// and back into this package.
type heldCachesKey struct{}

func heldCachesOf(ctx context.Context) *homecache.Held {
	h, _ := ctx.Value(heldCachesKey{}).(*homecache.Held)
	return h
}

// planHome returns the links that are part of a cached directory. There are none if a setup or an
// image has a say in HOME. held may be nil.
func planHome(held *homecache.Held, t *tasks.Task, v *View) homecache.Layout {
	if held == nil || t.HostHome || t.Image != nil || len(v.Below) > 0 || v.Sub == "" {
		return homecache.Layout{}
	}
	return held.Layout()
}

// linkCaches links the caches that ctx carries into HOME. A setup gets no caches, because its files
// must be self-contained.
func (d *Dir) linkCaches(ctx context.Context, t *tasks.Task, s *process.Spec) {
	held := heldCachesOf(ctx)
	if held == nil || d.isOfSetup() {
		return
	}

	dirs := homecache.Dirs{Home: d.base, Project: d.path, Shown: d.Shown(), Tmp: d.Tmp()}
	if t.Image != nil {
		dirs.Tmp = (&sandbox.Image{Scratch: d.ImageScratch()}).Tmp()
	}
	if d.layout.isKept() {
		dirs.LaidOut = d.layout.home
	}
	d.caches = held.Link(t, s, dirs)
}

// Caches returns the directory that an image must mount at sandbox.CachesDir, or "".
func (d *Dir) Caches() string { return d.cacheFiles }

// SharedCaches returns the directory that an image must mount at sandbox.SharedCachesDir, or "".
func (d *Dir) SharedCaches() string {
	if d.caches == nil {
		return ""
	}
	return d.caches.SharedPath
}

// CachePlaces returns the paths, relative to HOME, that are linked to persistent caches.
func (d *Dir) CachePlaces() []string {
	if d.caches == nil {
		return nil
	}
	return homecache.Places()
}
