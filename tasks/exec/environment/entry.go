package environment

import (
	"errors"
	"path/filepath"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/internal/kept"
	"github.com/scagent/scagent/tasks/store/dircache"
)

const filesName = "files"

// layout is the directory of an entry.
type layout string

func (l layout) task() string        { return filepath.Join(string(l), "task") }
func (l layout) kept() string        { return dircache.Kept(string(l)) }
func (l layout) files() string       { return filepath.Join(l.kept(), filesName) }
func (l layout) rootLayer() string   { return filepath.Join(l.kept(), "root") }
func (l layout) inputList() string   { return filepath.Join(l.kept(), "inputs") }
func (l layout) productList() string { return filepath.Join(l.kept(), "made") }

// entry is a prepared directory that an attempt holds.
type entry struct {
	layout
	hold *dircache.Hold
}

// release ends the hold of an attempt. If the attempt has failed, deleted files may be the reason.
func (e *entry) release(out tasks.Outcome, remains *kept.Remains) {
	if out.Code != tasks.OK {
		e.hold.Suspect()
	}
	remains.CleanUp(e.hold.Release)
}

// clearTask removes the copy of an attempt that was killed together with its agent.
func (e *entry) clearTask() error {
	return errors.Join(workdir.RemoveAll(e.task()), workdir.RemoveAll(e.task()+".out"))
}
