package environment

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/scagent/scagent/tasks/store/dircache"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// The files of a setup name programs of the host, such as the Python of a virtual environment. An upgrade can move
// these, which the key does not show. So a build lists them, and each attempt checks the list.

const (
	// maxInterpreters bounds the list, and so the cost for each attempt.
	maxInterpreters = 32
	// headBytes is how much of a file is searched for the path of an interpreter.
	headBytes = 1024
)

var (
	shebang  = text.MustCompile(`^#![ \t]*(\S+)`)
	venvHome = text.MustCompile(`(?m)^home = ([^\r\n]+)`)
)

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
		return findInHead(file, venvHome)
	case isProgram && kind.IsRegular():
		return findInHead(file, shebang)
	case isProgram:
		target, _ := os.Readlink(file) // an error: it is not a link
		return target
	}
	return ""
}

// findInHead returns the group of a pattern in the beginning of a file, or "".
func findInHead(file string, pattern text.Regexp) string {
	f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have replaced the file
	if err != nil {
		return ""
	}
	defer f.Close()

	head, _ := io.ReadAll(io.LimitReader(f, headBytes)) // an error: nothing matches
	if match := pattern.FindSubmatch(head); match != nil {
		return string(match[1])
	}
	return ""
}
