package homecache

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir/internal/uvlock"
	"github.com/scagent/scagent/tasks/syntax/text"
)

const (
	uvCache  = "cache/uv" // in the project's entry; uv uses ~/.cache on macOS too
	uvConfig = ".config/uv/uv.toml"
)

// uvCommand matches a command line that calls uv.
var uvCommand = text.MustCompile(`\buvx?\b`)

// usesUV reports whether a task is likely to call uv. Other tasks don't get its configuration file, so that
// their home directory has no ~/.config.
func usesUV(t *tasks.Task, project string) bool {
	if uvCommand.MatchString(t.Shell) || slices.ContainsFunc(t.Argv, uvCommand.MatchString) {
		return true
	}

	_, err := os.Lstat(filepath.Join(project, "uv.lock"))
	return err == nil
}

// configureUV gives uv the real path of its shared cache, because "uv cache clean" fails if the cache
// directory is a symlink. A user-level configuration file leaves the task's environment unchanged, and
// ranks below the project's own settings. The symlink remains for a task that ignores the file.
func (l *Links) configureUV(t *tasks.Task, env []string) error {
	target, err := l.files.Readlink(uvCache)
	if err != nil {
		return nil // the project has a cache of its own
	}

	userCache := cachePlace{variable: "XDG_CACHE_HOME"}
	if l.setupHasUVCache() || userCache.isMoved(t, env) {
		return nil
	}

	quoted := strconv.Quote(target)
	if quoted != `"`+target+`"` { // Go's escapes aren't all valid in TOML
		return nil
	}

	if err := taskfs.MkdirAllForUser(l.user, l.home, path.Dir(uvConfig)); err != nil {
		return err
	}
	f, err := l.home.OpenFile(uvConfig, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600) // a setup's file stays
	if err != nil {
		return err
	}
	defer f.Close()

	if _, err := fmt.Fprintf(f, "cache-dir = %s\n", quoted); err != nil {
		return err
	}
	return taskfs.GiveToUser(l.user, l.home, uvConfig)
}

func (l *Links) setupHasUVCache() bool {
	dir, name := path.Split(uvCache)
	return slices.ContainsFunc(l.mixed, func(place mixedPlace) bool {
		return place.name == path.Clean(dir) && slices.Contains(place.ofSetup, name)
	})
}

// uvLocks is the directory for the locks of uv's scripts, in the shared entry.
const uvLocks = "uv-locks"

// These limit the search for scripts.
const (
	maxScriptDepth      = 3 // directories below the top, which leaves out a virtualenv's packages
	maxScriptCandidates = 5000
	scriptHeadBytes     = 16 << 10
)

// shareUVLocks lets tasks run "uv run script.py" at the same time.
//
// For a script with inline metadata (PEP 723), uv keeps an environment in its cache, under the
// script's path. Tasks that see their copies at the same path therefore share it. But uv's lock for
// it is in TMPDIR, which is private, so each task would delete the environment that another one is
// building. uv has no setting for either place, so the lock becomes a link to a shared file.
//
// After an error, the task runs with a private lock.
func (h *Held) shareUVLocks(t *tasks.Task, d Dirs, u *process.User) {
	if t.Project.Path == "" && t.Image == nil { // concurrent copies have different paths
		return
	}

	scripts := h.holders.scripts.in(d.Project, upload{h.Dir(), t.Project.SentAt.UTC()})
	if len(scripts) == 0 {
		return
	}

	shared, err := os.OpenRoot(h.sharedFiles())
	if err != nil {
		return
	}
	defer shared.Close()

	tmp, err := d.openTmp(t)
	if err != nil {
		return
	}
	defer tmp.Close()

	taskfs.GiveToUser(u, shared, ".")
	if err := taskfs.MkdirAllForUser(u, shared, uvLocks); err != nil {
		return
	}

	for _, script := range scripts {
		for _, spelling := range d.spellingsOf(t, script) {
			name := uvlock.Name(spelling)
			lock := path.Join(uvLocks, name)

			// uv can't create the file through a link.
			if f, err := shared.OpenFile(lock, os.O_CREATE|os.O_EXCL, 0o644); err == nil {
				f.Close()
			}
			taskfs.GiveToUser(u, shared, lock)

			tmp.Symlink(path.Join(h.sharedShown(t), lock), name)
			taskfs.GiveToUser(u, tmp, name)
		}
	}
}

// openTmp opens d.Tmp, which for an image doesn't exist yet.
func (d Dirs) openTmp(t *tasks.Task) (*os.Root, error) {
	if t.Image == nil {
		return os.OpenRoot(d.Tmp)
	}

	if err := os.MkdirAll(d.Tmp, 0o755); err != nil {
		return nil, err
	}
	if err := os.Chmod(d.Tmp, fs.ModeSticky|0o777); err != nil {
		return nil, err
	}
	return os.OpenRoot(d.Tmp)
}

// spellingsOf returns the absolute paths under which uv may know a file in the project. uv resolves
// neither symbolic links nor "..".
func (d Dirs) spellingsOf(t *tasks.Task, name string) []string {
	paths := []string{path.Join(d.Shown, name)}
	if t.Project.Alias != "" {
		paths = append(paths, path.Join(t.Project.Alias, name))
	}

	// From the subdirectory a/b, the file a/c is ../c.
	start := path.Join(d.Shown, t.Project.Start)
	up := "/"
	for dir := start; ; dir = path.Dir(dir) {
		if below, isBelow := strings.CutPrefix(paths[0], dir+"/"); isBelow || dir == "/" {
			if dir != start {
				paths = append(paths, start+up+below)
			}
			return paths
		}
		up += "../"
	}
}

// maxSearchedUploads limits how many uploads inlineScripts remembers.
const maxSearchedUploads = 64

// inlineScripts remembers the scripts with inline metadata in recent uploads, so that the tasks of
// a list search for them only once. The zero value is ready, and safe for concurrent use.
type inlineScripts struct {
	mu       sync.Mutex // not held during a search
	searches map[upload]func() []string
}

// upload identifies a version of a project.
type upload struct {
	entry  string // the directory of the project's cache entry
	sentAt time.Time
}

// in returns the scripts in dir, which is a copy of u.
func (s *inlineScripts) in(dir string, u upload) []string {
	if u.sentAt.IsZero() {
		return findInlineScripts(dir)
	}

	s.mu.Lock()
	search := s.searches[u]
	if search == nil {
		if s.searches == nil || len(s.searches) >= maxSearchedUploads {
			s.searches = map[upload]func() []string{}
		}
		search = sync.OnceValue(func() []string { return findInlineScripts(dir) })
		s.searches[u] = search
	}
	s.mu.Unlock()

	return search()
}

func findInlineScripts(dir string) (names []string) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil
	}
	defer root.Close()

	head := make([]byte, scriptHeadBytes)
	candidates := 0
	tree := os.DirFS(dir) // unlike root.FS, it lists a directory without a stat for each entry
	fs.WalkDir(tree, ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil || candidates == maxScriptCandidates:
			return fs.SkipDir
		case e.IsDir():
			if e.Name() == ".git" || e.Name() == "node_modules" || strings.Count(name, "/") >= maxScriptDepth {
				return fs.SkipDir
			}
		case mayBeScript(e):
			candidates++
			if hasInlineMetadata(root, name, head) {
				names = append(names, name)
			}
		}
		return nil
	})
	return names
}

// mayBeScript reports whether a file is named *.py, or is an executable without an extension.
func mayBeScript(e fs.DirEntry) bool {
	if ext := path.Ext(e.Name()); ext != "" {
		return ext == ".py"
	}

	info, err := e.Info()
	return err == nil && info.Mode()&0o100 != 0
}

func hasInlineMetadata(root *os.Root, name string, buffer []byte) bool {
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a setup may have left a pipe
	if err != nil {
		return false
	}
	defer f.Close()

	n, _ := io.ReadFull(f, buffer) // most files are shorter
	return bytes.Contains(buffer[:n], []byte("# /// script"))
}
