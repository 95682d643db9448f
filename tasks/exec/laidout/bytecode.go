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

// With Job.KeepsBytecode, the modules that Python has compiled in an environment stay for the next task. They are entries
// that no plan has, and go with the directory above them.
//
// Python usually accepts such a file if its source has the same size, and the same time in seconds. That misses some edits.
// So each file that stays asks for a check of the source's hash (PEP 552). The first such check fails, because the header has
// no hash yet. Python then compiles the module once more, and stores the hash.

// The header of a compiled module has a magic number, flags, and eight bytes about the source.
const (
	headerBytes = 16
	flagsOffset = 4

	checksTime = 0b00
	checksHash = 0b11
)

var errNoBytecode = errors.New("not a compiled module that Python checks")

// mayBeBytecode reports whether a change is a new __pycache__ in an environment, or a written module in one.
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

// isInEnvironment reports whether a name is below a virtual environment, or one of conda.
func (e *editor) isInEnvironment(name string) bool {
	for dir := parentOf(name); dir != "."; dir = parentOf(dir) {
		if !e.Lacks(dir+"/pyvenv.cfg") || !e.Lacks(dir+"/conda-meta") {
			return true
		}
	}
	return false
}

// keepBytecode adopts or removes the entries of mayBeBytecode. It returns the files that need a new record.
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

// adoptCache adopts a directory, and returns its entries.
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

// adoptModule rejects a file with further names, which the new header would change too.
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
	return errNoBytecode // it is never checked, or older than Python 3.7
}
