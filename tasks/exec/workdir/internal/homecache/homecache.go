// Package homecache links a task's HOME to caches that outlast it, such as ~/.cache and Go's modules.
//
// Each task holds two entries of a dircache.Cache. The project's entry serves one owner and
// project:
//
//	kept/NAME  the files of a cachePlace, or GPU kernels; kept belongs to the task's user
//	home       an empty directory, on which a task without a setup or an image mounts its own HOME
//	times*     the files of a filetimes.Store
//
// The shared entry serves all projects of that owner, and contains the sharedCaches. While tasks
// run, the project's entry has symlinks to them.
package homecache

import (
	"cmp"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/internal/dircache"
)

// Holders keeps track of the tasks that hold each project's entry. It is safe for concurrent use.
type Holders struct {
	scripts inlineScripts
	started time.Time // constant

	// mu guards uses. It is also held while the links to shared caches are made or removed.
	mu   sync.Mutex
	uses map[string]*entryUse // by the directory of the project's entry
}

// entryUse describes a project's entry for as long as any task holds it.
type entryUse struct {
	holders int           // the number of Held values
	shared  []sharedCache // the caches that the project shares; nil until its first task starts
}

// Held is the pair of entries that a task uses. With a nil *Held, the task's caches end with it.
// The entries are in use while a task runs, while an interpreter waits for calls, and while -keep-failed
// keeps a directory.
type Held struct {
	holders         *Holders
	project, shared *dircache.Hold
	use             *entryUse // guarded by holders.mu
	released        sync.Once
}

// NewHolders returns the Holders for the entries of one cache.
func NewHolders() *Holders { return &Holders{started: time.Now(), uses: map[string]*entryUse{}} }

// Add takes over the two entries of a task. After an error, it releases them and returns nil.
func (c *Holders) Add(project, shared *dircache.Hold) *Held {
	c.mu.Lock()
	use := cmp.Or(c.uses[project.Dir()], &entryUse{})
	use.holders++ // unlinkShared undoes this
	c.uses[project.Dir()] = use
	c.mu.Unlock()

	h := &Held{holders: c, project: project, shared: shared, use: use}
	if err := os.MkdirAll(h.Home(), 0o700); err != nil {
		h.Release()
		return nil
	}
	return h
}

// Dir returns the directory of the project's entry.
func (h *Held) Dir() string { return h.project.Dir() }

// Files returns the directory "kept" in the project's entry.
func (h *Held) Files() string { return dircache.Kept(h.project.Dir()) }

func (h *Held) sharedFiles() string { return dircache.Kept(h.shared.Dir()) }

// sharedShown returns the path at which a task sees the shared entry's files.
func (h *Held) sharedShown(t *tasks.Task) string {
	if t.Image != nil {
		return sandbox.SharedCachesDir
	}
	return h.sharedFiles()
}

// Home returns the path at which a task sees its HOME if its project is mounted and it has no setup
// or image. The path is the same for all such tasks of the project, because compilers rebuild a
// library when its path changes. It is "" if h is nil.
func (h *Held) Home() string {
	if h == nil {
		return ""
	}
	return filepath.Join(h.project.Dir(), "home")
}

// Release gives up both entries. It may be called twice.
func (h *Held) Release() {
	if h == nil {
		return
	}

	h.released.Do(func() {
		h.unlinkShared()
		h.project.Release()
		h.shared.Release()
	})
}
