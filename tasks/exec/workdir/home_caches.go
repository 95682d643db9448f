package workdir

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/internal/dircache"
	"github.com/scagent/scagent/tasks/store/budget"
)

// HomeCaches preserves the caches that tools create in HOME, such as ~/.cache, from one task of a
// project to the next. It is safe for concurrent use. A nil *HomeCaches preserves nothing.
//
// Each task holds two entries of a dircache.Cache. The project's entry serves one owner and
// project:
//
//	kept/NAME  the files of a cachePlace or kernelCache; kept belongs to the task's user
//	home       an empty directory, on which a task without a setup or an image mounts its own HOME
//	times*     the files of a filetimes.Store
//
// The shared entry serves all projects of that owner, and contains the sharedCaches. While tasks
// run, the project's entry has symlinks to them.
//
// A task that has a GPU but no project holds one entry, which contains only kernelCaches.
type HomeCaches struct{ *homeCaches }

// homeCaches is separate so that HomeCaches stays comparable.
type homeCaches struct {
	dirs    *dircache.Cache
	times   timePlans
	scripts inlineScripts
	started time.Time // constant

	projectDirs *dircache.Cache // see project_cachedirs.go
	turns       cacheTurns

	// mu guards uses. It is also held while the links to shared caches are made or removed.
	mu   sync.Mutex
	uses map[string]*entryUse // by the directory of the project's entry
}

// entryUse describes a project's entry for as long as any task holds it.
type entryUse struct {
	holders int           // the number of heldCaches
	shared  []sharedCache // the caches that the project shares; nil until its first task starts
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

	return &HomeCaches{&homeCaches{dirs: dircache.New(homes), started: time.Now(), projectDirs: dircache.New(ofProjects), uses: map[string]*entryUse{}}}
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

// heldCaches is the pair of entries that a task uses. With a nil *heldCaches, the task's caches end with it.
// The entries are in use while a task runs, while an interpreter waits for calls, and while -keep-failed
// keeps a directory.
type heldCaches struct {
	caches          *HomeCaches
	project, shared *dircache.Hold
	use             *entryUse // guarded by caches.mu
	released        sync.Once
}

// holdCaches returns the entries for an attempt in a project. It returns nil after an error, because a task
// works without caches too.
func (c *Config) holdCaches(ctx context.Context, a *tasks.Attempt) *heldCaches {
	if c.HomeCaches == nil {
		return nil
	}

	t := a.Task
	project, err := acquireEmpty(ctx, c.HomeCaches.dirs, c.keyOfCaches(a), labelOfCaches(t, t.Project.Path))
	if err != nil {
		return nil
	}
	shared, err := acquireEmpty(ctx, c.HomeCaches.dirs, c.keyOfSharedCaches(a), labelOfCaches(t, sharedLabel))
	if err != nil {
		project.Release()
		return nil
	}

	h := &heldCaches{caches: c.HomeCaches, project: project, shared: shared, use: c.HomeCaches.addHolder(project.Dir())}
	if err := os.MkdirAll(h.home(), 0o700); err != nil {
		h.release()
		return nil
	}
	return h
}

// addHolder counts another holder of the project's entry in dir. unlinkShared undoes that.
func (c *HomeCaches) addHolder(dir string) *entryUse {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.uses[dir] == nil {
		c.uses[dir] = &entryUse{}
	}
	c.uses[dir].holders++
	return c.uses[dir]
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
func (c *Config) keyOfCaches(a *tasks.Attempt) string {
	return c.keyOfOwner(a, fmt.Sprintf("project %q", a.Task.Project.Path), func(i *tasks.Image) string { return i.Name })
}

// keyOfSharedCaches returns the key of the shared entry.
func (c *Config) keyOfSharedCaches(a *tasks.Attempt) string {
	return c.keyOfOwner(a, "shared", identifyAcrossProjects)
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
func OwnerOf(a *tasks.Attempt) string { return cmp.Or(a.Task.Owner, a.CallerID+" "+a.Task.By) }

// keyOfOwner returns the cache key of one of the job owner's entries. scope says which one. The key
// also differs for each image, whose compiled files may not work elsewhere, and for each -run-as
// user.
func (c *Config) keyOfOwner(a *tasks.Attempt, scope string, identify func(*tasks.Image) string) string {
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
	return tasks.Shorten(tasks.Line(label), 200)
}

func (h *heldCaches) files() string       { return dircache.Kept(h.project.Dir()) }
func (h *heldCaches) sharedFiles() string { return dircache.Kept(h.shared.Dir()) }

// sharedShown returns the path at which a task sees the shared entry's files.
func (h *heldCaches) sharedShown(t *tasks.Task) string {
	if t.Image != nil {
		return sandbox.SharedCachesDir
	}
	return h.sharedFiles()
}

// home returns the path at which a task sees its HOME if its project is mounted and it has no setup
// or image. The path is the same for all such tasks of the project, because compilers rebuild a
// library when its path changes. It is "" if h is nil.
func (h *heldCaches) home() string {
	if h == nil {
		return ""
	}
	return filepath.Join(h.project.Dir(), "home")
}

func (h *heldCaches) release() {
	if h == nil {
		return
	}

	h.released.Do(func() {
		h.unlinkShared()
		h.project.Release()
		h.shared.Release()
	})
}

// heldCachesKey is the context key for a *heldCaches. The context carries it through Environments
// and back into this package.
type heldCachesKey struct{}

func (h *heldCaches) addTo(ctx context.Context) context.Context {
	return context.WithValue(ctx, heldCachesKey{}, h)
}

func heldCachesOf(ctx context.Context) *heldCaches {
	h, _ := ctx.Value(heldCachesKey{}).(*heldCaches)
	return h
}
