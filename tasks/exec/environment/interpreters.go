package environment

import (
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks/internal/dircache"
	"github.com/scagent/scagent/tasks/syntax/shebang"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// A setup's files refer to programs on the host, such as the Python behind a virtual environment.
// An upgrade can move those programs without changing the key. So a build records them in a list,
// and each attempt checks that list.

// maxInterpreters limits the length of the list, which every attempt has to check.
const maxInterpreters = 32

var venvHome = text.MustCompile(`(?m)^home = ([^\r\n]+)`)

// interpreters maps each host path to the file that it resolved to after following symbolic links,
// or to "" if there was no such file.
type interpreters map[string]string

func (l layout) interpreterList() string { return filepath.Join(l.kept(), "interpreters") }

// usesHost reports whether r has a setup that runs on the host, and not in an image.
func (r *recipe) usesHost() bool { return r.image == nil && r.attempt.Task.Shell != "" }

// hasLostInterpreter reports whether any interpreter that the entry recorded has disappeared, or
// now resolves to a different file.
func (r *recipe) hasLostInterpreter(hold *dircache.Hold) bool {
	if !r.usesHost() {
		return false
	}

	for path, before := range factsOf(hold).interpreters() {
		now, err := filepath.EvalSymlinks(path)
		if errors.Is(err, fs.ErrNotExist) || err == nil && now != before {
			return true
		}
	}
	return false
}

// recordInterpreters writes the list of interpreters that the entry's files refer to. It omits
// interpreters that are already missing, because running the setup again wouldn't help.
func (l layout) recordInterpreters() error {
	found := l.findInterpreters()
	maps.DeleteFunc(found, func(_, file string) bool { return file == "" })

	list, err := json.Marshal(found)
	if err != nil {
		return err
	}
	return os.WriteFile(l.interpreterList(), list, 0o600)
}

func (l layout) readInterpreters() (listed interpreters) {
	list, _ := os.ReadFile(l.interpreterList())
	if err := json.Unmarshal(list, &listed); err != nil { // an entry without a list
		return l.findInterpreters()
	}
	return listed
}

// findInterpreters searches the entry's files for references to interpreters on the host. It skips
// files that it can't read.
func (l layout) findInterpreters() interpreters {
	found := interpreters{}
	filepath.WalkDir(l.files(), func(file string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return nil
		}

		path := interpreterOf(file, d.Type())
		if filepath.IsAbs(path) && !strings.HasPrefix(path, l.task()) {
			found[path], _ = filepath.EvalSymlinks(path)
		}

		if len(found) == maxInterpreters {
			return fs.SkipAll
		}
		return nil
	})
	return found
}

// interpreterOf returns the path on which an installed program or a virtual environment depends, or "".
func interpreterOf(file string, kind fs.FileMode) string {
	dir := filepath.Base(filepath.Dir(file))
	isProgram := dir == "bin" || dir == ".bin"

	switch {
	case kind.IsRegular() && filepath.Base(file) == "pyvenv.cfg":
		return venvHomeIn(file)
	case isProgram && kind.IsRegular():
		return shebang.Read(file).Path()
	case isProgram:
		target, _ := os.Readlink(file) // fails if the file isn't a link
		return target
	}
	return ""
}

// venvHomeIn returns the "home" setting of a pyvenv.cfg, which is the directory of the base Python,
// or "" if there is none.
func venvHomeIn(file string) string {
	head, _ := shebang.ReadHead(file) // an unreadable file just doesn't match
	if match := venvHome.FindSubmatch(head); match != nil {
		return string(match[1])
	}
	return ""
}
