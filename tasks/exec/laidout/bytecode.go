package laidout

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"
	"syscall"

	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/changes"
)

// With Job.KeepsBytecode, the modules that Python has compiled inside a virtual or conda
// environment are kept for the next task. They aren't part of any plan, and are removed along with
// their parent directory.
//
// Python usually accepts a compiled module if its source has the same size and the same time in
// seconds, which misses some edits. So the header of each kept file is changed to ask for a check
// of the source's hash (PEP 552). The first check fails, because the header contains no hash yet.
// Python then compiles the module once more, and stores the hash.

// The header of a compiled module has a magic number, flags, and eight bytes about the source.
const (
	headerBytes = 16
	flagsOffset = 4

	checksTime = 0b00
	checksHash = 0b11
)

var errNoBytecode = errors.New("not a compiled module that Python checks")

// mayBeBytecode reports whether a change may be bytecode to keep: a new __pycache__ directory, or a
// .pyc file written in one, inside a Python environment.
func (e *editor) mayBeBytecode(c changes.Change) bool {
	if !e.keepsBytecode || e.plan.entry(c.Name) != nil {
		return false
	}

	isNewCache := c.Kind == changes.Created && isCacheName(c.Name)
	return (isNewCache || isModuleName(c.Name)) && e.isInEnvironment(c.Name)
}

func isCacheName(name string) bool { return path.Base(name) == project.BytecodeCache }

func isModuleName(name string) bool {
	return strings.HasSuffix(name, ".pyc") && isCacheName(parentOf(name))
}

// isInEnvironment reports whether name is inside a Python virtual environment or a conda
// environment.
func (e *editor) isInEnvironment(name string) bool {
	for dir := parentOf(name); dir != "."; dir = parentOf(dir) {
		if !e.Lacks(dir+"/pyvenv.cfg") || !e.Lacks(dir+"/conda-meta") {
			return true
		}
	}
	return false
}

// keepBytecode keeps the valid bytecode among names, which mayBeBytecode selected, and removes the
// rest. It returns the files whose state must be recorded again.
func (e *editor) keepBytecode(names []string) (files []string, _ error) {
	unwanted := map[string]bool{}

	for i := 0; i < len(names); i++ {
		name := names[i]
		if e.Lacks(parentOf(name)) { // it was removed with its directory
			continue
		}
		if err := e.openDir(parentOf(name)); err != nil {
			return nil, err
		}

		info, err := e.root.Lstat(name)
		if err != nil {
			return nil, err
		}

		if info.IsDir() && isCacheName(name) {
			inside, err := e.adoptCache(name, info)
			if err != nil {
				return nil, err
			}
			names = append(names, inside...)
			continue
		}

		if err := e.adoptModule(name, info); err != nil {
			unwanted[name] = true
			continue
		}
		files = append(files, name)
	}
	return files, e.remove(unwanted, nil)
}

// adoptCache records a __pycache__ directory as one to keep, and returns the names inside it.
func (e *editor) adoptCache(name string, info fs.FileInfo) (inside []string, _ error) {
	e.adopt(&Entry{Name: name, Mode: fs.ModeDir | info.Mode().Perm() | 0o700, ModTime: info.ModTime()})
	if err := e.openDir(name); err != nil {
		return nil, err
	}

	dir, err := e.root.Open(name + "/.") // with the dot, opening a pipe fails and does not block
	if err != nil {
		return nil, err
	}
	defer dir.Close()

	inside, err = dir.Readdirnames(-1)
	for i := range inside {
		inside[i] = path.Join(name, inside[i])
	}
	return inside, err
}

// adoptModule records a compiled module as one to keep, and makes Python check it by hash. It
// rejects a file that has other hard links, because the new header would affect them too.
func (e *editor) adoptModule(name string, info fs.FileInfo) error {
	if !isModuleName(name) || !info.Mode().IsRegular() || changes.HasFurtherNames(info) {
		return errNoBytecode
	}

	f, err := e.root.OpenFile(name, os.O_RDWR|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	if err := errors.Join(requireHashCheck(f), f.Close()); err != nil {
		return err
	}

	e.adopt(&Entry{Name: name, Mode: info.Mode(), Bytes: info.Size()})
	return nil
}

func (e *editor) adopt(entry *Entry) {
	entry.isBytecode = true

	e.forget(entry.Name)
	e.set(entry.Name, entry)
	delete(e.pending, entry.Name)
}

// requireHashCheck makes Python compare a compiled module with the contents of its source.
func requireHashCheck(f *os.File) error {
	header := make([]byte, headerBytes)
	if _, err := f.ReadAt(header, 0); err != nil {
		return err
	}

	switch binary.LittleEndian.Uint32(header[flagsOffset:]) {
	case checksHash:
		return nil
	case checksTime:
		_, err := f.WriteAt([]byte{checksHash}, flagsOffset)
		return err
	}
	return errNoBytecode // Python never checks this module, or it predates Python 3.7
}
