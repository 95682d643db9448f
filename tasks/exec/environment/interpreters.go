package environment

import (
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks/store/dircache"
	"github.com/scagent/scagent/tasks/syntax/shebang"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// The files of a setup name programs of the host, such as the Python of a virtual environment. An upgrade can move
// these, which the key does not show. So a build lists them, and each attempt checks the list.

// maxInterpreters bounds the list, and so the cost for each attempt.
const maxInterpreters = 32

var venvHome = text.MustCompile(`(?m)^home = ([^\r\n]+)`)

// interpreters maps paths of the host to the files that they have led to, without links. "" stands for no file.
type interpreters map[string]string

func (l layout) interpreterList() string { return filepath.Join(l.kept(), "interpreters") }

// usesHost reports whether r has a setup that sees the programs of the host.
func (r *recipe) usesHost() bool { return r.image == nil && r.attempt.Task.Shell != "" }

// hasLostInterpreter reports whether an interpreter of an entry has gone, or its path leads to another program.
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

// recordInterpreters writes the list. It omits those that are missing already, because a new setup would not help.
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
	if err := json.Unmarshal(list, &listed); err != nil { // entries of release 4 have no list
		return l.findInterpreters()
	}
	return listed
}

// findInterpreters searches the files of an entry. It omits those that it cannot read.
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
		target, _ := os.Readlink(file) // an error: it is not a link
		return target
	}
	return ""
}

// venvHomeIn returns the directory of the Python that a pyvenv.cfg names, or "".
func venvHomeIn(file string) string {
	head, _ := shebang.ReadHead(file) // nothing matches an unreadable file
	if match := venvHome.FindSubmatch(head); match != nil {
		return string(match[1])
	}
	return ""
}
