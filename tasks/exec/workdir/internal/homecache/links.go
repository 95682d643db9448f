package homecache

import (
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

	isLock bool   // a lock file, which the tool creates itself
	system string // the GOOS that it applies to, or "" for all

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

// CommonDirs are the places in Held.Files, such as ~/.cache, in which each tool has its own cache.
var CommonDirs = []string{"cache", "library"}

var cachePlaces = slices.DeleteFunc([]cachePlace{
	{inHome: ".cache", name: "cache"},
	{inHome: "Library/Caches", name: "library", system: "darwin"},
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
}, cachePlace.isOfOtherSystem)

// Links links one task's HOME to the persistent caches. Apart from lock files, it doesn't
// replace a setup's files, so the task finds them as the setup left them. Errors only mean that a
// cache isn't used. LinkMixed, KeepNew and Close accept a nil *Links.
type Links struct {
	home, files *os.Root
	shown       string        // the path at which the task sees files
	SharedPath  string        // the path of the shared caches, which files has links to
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

// Dirs are the directories of one task in a project.
type Dirs struct {
	Home    string
	Project string // the task's copy
	Shown   string // the path at which the task sees that copy
	Tmp     string // the directory that the task will see as TMPDIR
	LaidOut Layout // the links that HOME already has
}

// Link links the caches into a task's HOME, for the user s.User, and adds their variables to s.Env.
// It returns nil if the task has the host's home, or after an error.
func (h *Held) Link(t *tasks.Task, s *process.Spec, d Dirs) *Links {
	h.shareUVLocks(t, d, s.User)
	if t.HostHome {
		return nil
	}

	home, err := os.OpenRoot(d.Home)
	if err != nil {
		return nil
	}
	files, err := os.OpenRoot(h.Files())
	if err != nil {
		home.Close()
		return nil
	}
	taskfs.GiveToUser(s.User, files, ".")

	l := &Links{home: home, files: files, shown: h.Files(), user: s.User, targets: map[string]bool{}}
	l.SharedPath = h.sharedFiles()
	l.sharedShown = h.sharedShown(t)
	l.laidOut = d.LaidOut.targets

	if t.Image != nil {
		l.shown = sandbox.CachesDir
	}
	h.linkShared(l.sharedShown, d.Project, s.User)

	for _, place := range cachePlaces {
		isLinked := l.linkPlace(place)

		// An image may have its own files for the tool, so leave it alone.
		if isLinked && place.variable != "" && t.Image == nil && !place.isMoved(t, s.Env) {
			s.Env = append(s.Env, place.variable+"="+l.resolve(place.name))
		}
	}
	l.LinkMixed()

	// npm remembers in HOME when it last looked for a newer npm, so it would look in every task.
	if !slices.ContainsFunc(s.Env, setsNpmNotifier) {
		s.Env = append(s.Env, npmNotifier+"=false")
	}

	if usesUV(t, d.Project) {
		l.configureUV(t, s.Env) // if this fails, uv follows the symlink
	}
	return l
}

// Places returns the paths, relative to HOME, that Link links to persistent caches.
func Places() (names []string) {
	for _, place := range cachePlaces {
		names = append(names, place.inHome)
	}
	return names
}

// IsInHome reports whether a name exists in HOME, outside the caches.
func (l *Links) IsInHome(name string) bool {
	_, err := l.home.Lstat(name) // a Root doesn't follow the links to the caches
	return err == nil
}

// IsCacheLink reports whether a link with this target is a copy of one that the worker has made in
// place of a cache directory.
func (l *Links) IsCacheLink(target string) bool {
	return l.targets[target] || path.Dir(target) == l.sharedShown
}

// resolve returns the path of a cache without symlinks. A shared cache then has the same path in all projects.
func (l *Links) resolve(name string) string {
	if target, err := l.files.Readlink(name); err == nil {
		return target
	}
	return path.Join(l.shown, name)
}

func (p cachePlace) isOfOtherSystem() bool { return p.system != "" && p.system != runtime.GOOS }

// isMoved reports whether the task or its worker has chosen another place for the cache.
func (p cachePlace) isMoved(t *tasks.Task, env []string) bool {
	_, hasHome := t.Env["HOME"]
	return hasHome || slices.ContainsFunc(env, func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return name == p.variable || slices.Contains(p.movedBy, name)
	})
}

// linkPlace links a place in HOME to its persistent cache, and reports whether it succeeded.
func (l *Links) linkPlace(place cachePlace) bool {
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
	if errors.Is(err, fs.ErrExist) && slices.Contains(CommonDirs, place.name) {
		l.mixed = append(l.mixed, mixedPlace{place, taskfs.NamesIn(l.home, place.inHome)})
	}
	return err == nil
}

func (l *Links) link(inHome, name string) error {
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

// LinkMixed links each persistent cache into its mixed place, unless that name is already taken.
func (l *Links) LinkMixed() {
	if l == nil {
		return
	}

	for _, place := range l.mixed {
		for _, name := range taskfs.NamesIn(l.files, place.name) {
			l.link(path.Join(place.inHome, name), path.Join(place.name, name))
		}
	}
}

// KeepNew moves the new caches that the task has created in the mixed places into the persistent
// storage.
func (l *Links) KeepNew() {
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

// Close saves the task's new caches and closes the directories. Call it when the task's programs
// have ended.
func (l *Links) Close() {
	if l == nil {
		return
	}

	l.KeepNew()
	l.home.Close()
	l.files.Close()
}
