package workdir

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"runtime"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/project"
)

// cachePlace is a path in a task's HOME that is linked to a persistent cache.
type cachePlace struct {
	inHome string
	name   string // its name in the project's cache entry

	isLock   bool   // a lock file, which the tool creates itself
	isCommon bool   // a directory such as ~/.cache, in which each tool has its own cache
	system   string // the GOOS that it applies to, or "" for all

	// variable, if set, gives the tool the cache's real path, because HOME's path may change.
	// If a task has that variable or one in movedBy, it has chosen another place.
	variable string
	movedBy  []string
}

var (
	// Go recompiles a module when its path changes.
	goModules = cachePlace{inHome: "go/pkg/mod", name: "go", variable: "GOMODCACHE", movedBy: []string{"GOPATH", "GOENV"}}

	// Virtualenvs contain the path of their Python.
	uvPythons = cachePlace{inHome: ".local/share/uv/python", name: project.PythonCache, variable: "UV_PYTHON_INSTALL_DIR", movedBy: []string{"XDG_DATA_HOME"}}

	// The rest of ~/.npm isn't safe to share: concurrent npx commands install into one directory.
	npmPackages = cachePlace{inHome: ".npm/_cacache", name: "npm-cacache"}
)

// npmNotifier is the variable that switches npm's check for updates on or off.
const npmNotifier = "npm_config_update_notifier"

// setsNpmNotifier reports whether an entry of an environment sets npmNotifier. npm ignores its case.
func setsNpmNotifier(entry string) bool {
	name, _, _ := strings.Cut(entry, "=")
	return strings.EqualFold(name, npmNotifier)
}

var cachePlaces = []cachePlace{
	{inHome: ".cache", name: "cache", isCommon: true},
	{inHome: "Library/Caches", name: "library", isCommon: true, system: "darwin"},
	goModules,
	uvPythons,
	npmPackages,
	{inHome: ".gradle/caches", name: "gradle"},
	{inHome: ".gradle/wrapper", name: "gradle-wrapper"},
	{inHome: ".cargo/registry", name: "cargo"},
	{inHome: ".cargo/git", name: "cargo-git"},

	// Tasks that share the downloads of Cargo must share its locks.
	{inHome: ".cargo/.package-cache", name: "cargo.lock", isLock: true},
	{inHome: ".cargo/.package-cache-mutate", name: "cargo-mutate.lock", isLock: true},
}

// homeLinks links one task's HOME to the persistent caches. Apart from lock files, it doesn't
// replace a setup's files, so the task finds them as the setup left them. Errors only mean that a
// cache isn't used. linkMixed, keepNew and close do nothing on a nil *homeLinks.
type homeLinks struct {
	home, files *os.Root
	shown       string        // the path at which the task sees files
	sharedPath  string        // the path of the shared caches, which files has links to
	sharedShown string        // the path at which the task sees the shared caches
	user        *process.User // of the task; may be nil

	mixed   []mixedPlace
	laidOut map[string]string // the targets of the links that HOME already has, by name
	targets map[string]bool   // of the links that were made in HOME
}

// mixedPlace is a common cache directory, such as ~/.cache, that the setup has already created. It
// can't be replaced by a link, so each cache inside it gets its own link.
type mixedPlace struct {
	cachePlace
	ofSetup []string
}

// linkCaches links the caches that ctx carries into HOME. A setup gets no caches, because its files
// must be self-contained.
func (d *Dir) linkCaches(ctx context.Context, t *tasks.Task, s *process.Spec) {
	held := heldCachesOf(ctx)
	if held == nil || d.isOfSetup() {
		return
	}

	d.shareUVLocks(held, t)
	if t.HostHome {
		return
	}

	l, err := openHomeLinks(d.base, held.files(), d.cfg.User)
	if err != nil {
		return
	}
	l.sharedPath = held.sharedFiles()
	l.sharedShown = held.sharedShown(t)
	l.laidOut = d.layout.homeTargets()
	d.caches = l

	if t.Image != nil {
		l.shown = sandbox.CachesDir
	}
	held.linkShared(l.sharedShown, d.path, d.cfg.User)

	for _, place := range cachePlaces {
		isLinked := l.linkPlace(place)

		// An image may have its own files for the tool, so leave it alone.
		if isLinked && place.variable != "" && t.Image == nil && !place.isMoved(t, s.Env) {
			s.Env = append(s.Env, place.variable+"="+l.resolve(place.name))
		}
	}
	l.linkMixed()

	// npm remembers in HOME when it last looked for a newer npm, so it would look in every task.
	if !slices.ContainsFunc(s.Env, setsNpmNotifier) {
		s.Env = append(s.Env, npmNotifier+"=false")
	}

	if d.usesUV(t) {
		l.configureUV(t, s.Env) // if this fails, uv follows the symlink
	}
}

// resolve returns the path of a cache without symlinks. A shared cache then has the same path in all projects.
func (l *homeLinks) resolve(name string) string {
	if target, err := l.files.Readlink(name); err == nil {
		return target
	}
	return path.Join(l.shown, name)
}

func (p cachePlace) appliesHere() bool { return p.system == "" || p.system == runtime.GOOS }

// isMoved reports whether the task or its worker has chosen another place for the cache.
func (p cachePlace) isMoved(t *tasks.Task, env []string) bool {
	return HasVariable(t.Env, "HOME") || slices.ContainsFunc(env, func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return name == p.variable || slices.Contains(p.movedBy, name)
	})
}

// Caches returns the directory that an image must mount at sandbox.CachesDir, or "".
func (d *Dir) Caches() string { return d.cacheFiles }

// SharedCaches returns the directory that an image must mount at sandbox.SharedCachesDir, or "".
func (d *Dir) SharedCaches() string {
	if d.caches == nil {
		return ""
	}
	return d.caches.sharedPath
}

// CachePlaces returns the paths, relative to HOME, that are linked to persistent caches.
func (d *Dir) CachePlaces() (names []string) {
	if d.caches == nil {
		return nil
	}

	for _, place := range cachePlaces {
		if place.appliesHere() {
			names = append(names, place.inHome)
		}
	}
	return names
}

func openHomeLinks(home, files string, u *process.User) (l *homeLinks, err error) {
	l = &homeLinks{shown: files, user: u, targets: map[string]bool{}}
	if l.home, err = os.OpenRoot(home); err != nil {
		return nil, err
	}
	if l.files, err = os.OpenRoot(files); err != nil {
		l.home.Close()
		return nil, err
	}

	taskfs.GiveToUser(l.user, l.files, ".")
	return l, nil
}

// linkPlace links a place in HOME to its persistent cache, and reports whether it succeeded.
func (l *homeLinks) linkPlace(place cachePlace) bool {
	if !place.appliesHere() {
		return false
	}

	target, isLaidOut := l.laidOut[place.inHome]
	if !place.isLock && taskfs.MkdirAllForUser(l.user, l.files, place.name) != nil {
		if isLaidOut {
			l.home.Remove(place.inHome) // tools fail on a dangling link
		}
		return false
	}
	if isLaidOut {
		l.targets[target] = true
		return true
	}

	// Replace a lock file that the setup left, since it wouldn't protect the shared caches.
	if place.isLock {
		l.home.Remove(place.inHome)
	}

	err := l.link(place.inHome, place.name)
	if errors.Is(err, fs.ErrExist) && place.isCommon {
		l.mixed = append(l.mixed, mixedPlace{place, taskfs.NamesIn(l.home, place.inHome)})
	}
	return err == nil
}

func (l *homeLinks) link(inHome, name string) error {
	if err := taskfs.MkdirAllForUser(l.user, l.home, path.Dir(inHome)); err != nil {
		return err
	}

	target := path.Join(l.shown, name)
	if err := l.home.Symlink(target, inHome); err != nil {
		return err
	}
	l.targets[target] = true
	return taskfs.GiveToUser(l.user, l.home, inHome)
}

// linkMixed links each persistent cache into its mixed place, unless that name is already taken.
func (l *homeLinks) linkMixed() {
	if l == nil {
		return
	}

	for _, place := range l.mixed {
		for _, name := range taskfs.NamesIn(l.files, place.name) {
			l.link(path.Join(place.inHome, name), path.Join(place.name, name))
		}
	}
}

// keepNew moves the new caches that the task has created in the mixed places into the persistent
// storage.
func (l *homeLinks) keepNew() {
	if l == nil {
		return
	}

	for _, place := range l.mixed {
		for _, name := range taskfs.NamesIn(l.home, place.inHome) {
			info, err := l.home.Lstat(path.Join(place.inHome, name))
			isNew := err == nil && info.Mode().Type() != fs.ModeSymlink && !slices.Contains(place.ofSetup, name)
			if isNew {
				taskfs.Move(l.home, place.inHome, l.files, place.name, name) // fails if another task was first
			}
		}
	}
}

// close saves the task's new caches and closes the directories. Call it when the task's programs
// have ended.
func (l *homeLinks) close() {
	if l == nil {
		return
	}

	l.keepNew()
	l.home.Close()
	l.files.Close()
}
