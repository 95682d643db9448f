package environment

import (
	"errors"
	"path/filepath"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/internal/dircache"
	"github.com/scagent/scagent/tasks/internal/kept"
)

const filesName = "files"

// layout is the path of an entry's directory. Its methods return the paths inside it.
type layout string

func (l layout) task() string        { return filepath.Join(string(l), "task") }
func (l layout) kept() string        { return dircache.Kept(string(l)) }
func (l layout) files() string       { return filepath.Join(l.kept(), filesName) }
func (l layout) rootLayer() string   { return filepath.Join(l.kept(), "root") }
func (l layout) inputList() string   { return filepath.Join(l.kept(), "inputs") }
func (l layout) productList() string { return filepath.Join(l.kept(), "made") }

// entry is a prepared directory that an attempt is using. The cache won't evict it until it is
// released.
type entry struct {
	layout
	hold *dircache.Hold
}

// release ends an attempt's use of the entry. If the attempt failed, it marks the entry as suspect,
// because files missing from it may be the cause.
func (e *entry) release(out tasks.Outcome, remains *kept.Remains) {
	if out.Code != tasks.OK {
		e.hold.Suspect()
	}
	remains.CleanUp(e.hold.Release)
}

// clearTask removes the copy that an earlier attempt leaves behind if it is killed along with its
// agent.
func (e *entry) clearTask() error {
	return errors.Join(taskfs.RemoveAll(e.task()), taskfs.RemoveAll(e.task()+".out"))
}
