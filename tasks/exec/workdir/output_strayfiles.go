package workdir

import (
	"cmp"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/internal/mask"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/syntax/shell"
)

// maxLinePaths limits how many of the paths in a task's command a strayWatch checks.
const maxLinePaths = 64

// systemTrees are ignored in the search for stray files, because their files change without the
// task's doing, or are written when an image starts.
var systemTrees = []string{"/dev", "/etc", "/proc", "/sys"}

// sharedMemory is the exception to systemTrees, because tasks do write results there.
const sharedMemory = "/dev/shm"

// strayWatch finds a file that a task has written outside its project, and that the submitter
// therefore won't get (tasks.Cause.StrayFile).
type strayWatch struct {
	dir     *Dir
	task    *tasks.Task
	began   time.Time // when the task began, by the file system's clock
	home    *Dir
	inHome  listing // the files in HOME before the program ran
	named   []linePath
	beside  []string // the names in the project's parent directory on the host, before the program ran
	layers  []string // the image's layers, set once the program has run
	hasView bool     // the project is mounted at the submitter's path
}

// linePath is a path outside the project that appears in a task's command.
type linePath struct {
	word   string      // as written
	path   string      // absolute
	before fs.FileInfo // its state on the host before the program ran, or nil if it didn't exist
}

// runAndFindStrays calls run for a task in a project, and reports a file that the task wrote
// outside the project. It skips function calls, because their Resident checks after each call.
func (d *Dir) runAndFindStrays(t *tasks.Task, s *process.Spec, run func() tasks.Outcome) tasks.Outcome {
	if d.baseline == nil || t.Callee != nil {
		return run()
	}

	w := d.watchStrays(t, s)
	defer w.home.Close()

	out := run()
	if out.Code != tasks.OK {
		return out
	}

	if name := w.find(s); !t.HostHome || !d.isInHostHome(t, name) {
		noteStray(&out, t, name)
	}
	return out
}

// noteStray sets the outcome's Cause.StrayFile to name, unless name is empty.
func noteStray(out *tasks.Outcome, t *tasks.Task, name string) {
	if name != "" {
		editCause(out).StrayFile = mask.Text(name, t.SecretEnv)
	}
}

func (d *Dir) watchStrays(t *tasks.Task, s *process.Spec) *strayWatch {
	w := &strayWatch{dir: d, task: t, began: d.baseline.time(), hasView: ShowsProject(t)}
	w.home = &Dir{path: d.base, base: d.base, view: d.view, unlisted: d.view.Sub}
	w.inHome = w.home.listBeforeProgram(t)
	w.named = w.pathsInLine(s.Dir)

	if t.Image != nil {
		return w
	}

	w.inRoot("/", func(host *os.Root) {
		for i := range w.named {
			w.named[i].before, _ = host.Lstat(inTop(w.named[i].path))
		}
		if w.hasView {
			w.beside = taskfs.NamesIn(host, inTop(w.parent()))
		}
	})
	return w
}

// pathsInLine returns the paths in the task's command that lead outside the project. start is the
// program's working directory.
func (w *strayWatch) pathsInLine(start string) (found []linePath) {
	for _, word := range wordsOf(w.task) {
		at := path.Clean(word)
		if strings.HasPrefix(at, "../") {
			at = path.Join(start, at)
		}

		isKnown := slices.ContainsFunc(found, func(p linePath) bool { return p.path == at })
		if !isKnown && len(found) < maxLinePaths && w.mayBeStray(at) {
			found = append(found, linePath{word: word, path: w.withoutLinks(at)})
		}
	}
	return found
}

// wordsOf returns the texts of a task's command that may be paths.
func wordsOf(t *tasks.Task) []string {
	words := slices.Clone(t.Argv) // a whole argument may be a path with spaces
	for _, text := range append([]string{t.Shell}, t.Argv...) {
		for _, p := range shell.Paths(text) {
			words = append(words, strings.Split(p.Name, ":")...) // as in png:/tmp/out
		}
	}
	return words
}

func (w *strayWatch) mayBeStray(at string) bool {
	contains := func(dir string) bool { return strings.HasPrefix(at+"/", dir+"/") }
	isOfSystem := slices.ContainsFunc(systemTrees, contains) && !contains(sharedMemory)
	isInProject := contains(w.dir.Shown()) || w.hasView && slices.ContainsFunc(w.task.Project.Paths(), contains)
	return path.IsAbs(at) && !isOfSystem && !isInProject && !w.isHidden(at)
}

// isHidden reports whether a path has a hidden component. It ignores the project's own parent
// directories, since the user has chosen to work in them.
func (w *strayWatch) isHidden(at string) bool {
	for ; !strings.HasPrefix(w.dir.Shown()+"/", at+"/") && at != "/"; at = path.Dir(at) {
		if isByproduct(path.Base(at)) {
			return true
		}
	}
	return false
}

// withoutLinks resolves the directory of a path on the host, because an os.Root follows no absolute link.
func (w *strayWatch) withoutLinks(at string) string {
	dir, err := filepath.EvalSymlinks(path.Dir(at))
	if err != nil || w.task.Image != nil {
		return at
	}
	return path.Join(dir, path.Base(at))
}

func (w *strayWatch) parent() string { return path.Dir(w.task.Project.Path) }

// find returns the name of a stray file, or "". The programs of s have ended.
func (w *strayWatch) find(s *process.Spec) (name string) {
	root := "/"
	if s.Box != nil {
		root = s.Box.Root()
	}
	if s.Box != nil && s.Box.Image != nil {
		w.layers = s.Box.Image.Layers
	}

	w.inRoot(root, func(view *os.Root) { name = cmp.Or(w.findNamed(view), w.findBeside(view)) })
	if name != "" {
		return name
	}

	return w.findInHome(s)
}

// findInHome returns a file that the task has written in HOME, or "". If the command mentions the
// file, it uses that spelling: when the project isn't mounted, HOME is its parent directory, so the
// command may say ../NAME.
func (w *strayWatch) findInHome(s *process.Spec) string {
	name := w.home.firstNewFile(w.task, s, w.inHome)
	if name == "" {
		return ""
	}

	for _, p := range w.named {
		if p.path == w.withoutLinks(path.Join(w.dir.Home(), name)) {
			return p.word
		}
	}
	return "~/" + name
}

// inRoot opens root and calls look with the permissions of the task's user. It does nothing if root
// can't be opened.
func (w *strayWatch) inRoot(root string, look func(*os.Root)) {
	opened, err := os.OpenRoot(root)
	if err != nil {
		return
	}
	defer opened.Close()

	process.AsUser(w.dir.cfg.User, func() error { // an error only means that no stray file is reported
		look(opened)
		return nil
	})
}

func (w *strayWatch) findNamed(view *os.Root) string {
	for _, p := range w.named {
		// Skip directories that already existed, since other programs write to them too.
		// firstWritten skips other users' files for the same reason.
		after, err := view.Lstat(inTop(p.path))
		if err != nil || p.before != nil && (after.IsDir() || changes.StampOf(p.before).IsSameVersion(changes.StampOf(after))) {
			continue
		}

		if file := w.firstWritten(view, inTop(p.path)); file != "" {
			return path.Join(p.word, strings.TrimPrefix(file, inTop(p.path)))
		}
	}
	return ""
}

// findBeside looks at the new entries of the directory above the project.
func (w *strayWatch) findBeside(view *os.Root) string {
	if !w.hasView || w.sharesParent(view) || len(w.beside) == maxListedEntries {
		return ""
	}

	for _, name := range taskfs.NamesIn(view, inTop(w.parent())) {
		at := path.Join(w.parent(), name)
		if slices.Contains(w.beside, name) || !w.mayBeStray(at) {
			continue
		}

		if file := w.firstWritten(view, inTop(at)); file != "" {
			fromStart, _ := filepath.Rel(path.Join(w.task.Project.Path, w.task.Project.Start), "/"+file) // both are absolute
			return fromStart
		}
	}
	return ""
}

// sharesParent reports whether the project is directly inside a shared directory such as /tmp,
// where new files may come from anyone.
func (w *strayWatch) sharesParent(view *os.Root) bool {
	const forAll = fs.ModeSticky | 0o007

	seen, err := view.Stat(inTop(w.parent()))
	if err != nil || seen.Mode()&forAll != forAll {
		return false
	}

	ofHost, err := os.Stat(w.parent())
	return w.task.Image != nil || err == nil && os.SameFile(seen, ofHost)
}

// firstWritten returns the first file at or below a path that the task's user has written since the task began, or "".
func (w *strayWatch) firstWritten(view *os.Root, top string) (found string) {
	if info, err := view.Lstat(top); err != nil || info.Mode().Type() == fs.ModeSymlink {
		return ""
	}

	left := maxListedEntries
	fs.WalkDir(view.FS(), top, func(name string, e fs.DirEntry, err error) error {
		switch left--; {
		case err != nil || left < 0:
			return fs.SkipAll
		case e.IsDir() && !w.mayHaveResults("/"+name):
			return fs.SkipDir
		case !e.Type().IsRegular() || isByproduct(e.Name()):
			return nil
		}

		if info, err := view.Lstat(name); err == nil && w.isWritten(info) && !w.isOfImage(name, info) {
			found = name
			return fs.SkipAll
		}
		return nil
	})
	return found
}

// mayHaveResults reports whether a directory is worth searching for stray files. It excludes the
// mount points in an image, such as its TMPDIR.
func (w *strayWatch) mayHaveResults(dir string) bool {
	isMounted := func(m tasks.Mount) bool { return path.Clean(m.Target()) == dir }
	isMountPoint := dir == "/tmp" || dir == sandbox.TaskDir || slices.ContainsFunc(w.task.Mounts, isMounted)
	return w.mayBeStray(dir) && !(w.task.Image != nil && isMountPoint)
}

func (w *strayWatch) isWritten(info fs.FileInfo) bool {
	uid := os.Geteuid()
	if u := w.dir.cfg.User; u != nil {
		uid = int(u.UID)
	}
	return taskfs.OwnedBy(info, &uid) && !changes.StampOf(info).LastChange().Before(w.began)
}

// isOfImage reports whether a file is unchanged from the image. Such a file can look newly written
// if it was unpacked in the same clock tick in which the task began.
func (w *strayWatch) isOfImage(name string, info fs.FileInfo) bool {
	below := statInLayers(w.layers, name)
	return below != nil && below.ModTime().Equal(info.ModTime())
}

// inTop converts an absolute path to a name relative to an os.Root for "/".
func inTop(at string) string { return path.Join(".", at) }
