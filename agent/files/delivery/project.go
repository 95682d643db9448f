package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/inplace"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/opaque"
	"github.com/scagent/scagent/tasks/store/tree"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// ProjectTally counts what a ResultWriter has done for the tasks with a project. Moved counts their written files.
type ProjectTally struct {
	Tasks   int
	Earlier int // tasks whose changes had arrived before
	Removed int // files
}

// OtherPlaceError says that the changes of a job are not applied here.
type OtherPlaceError struct {
	Path  string // of the project
	Owner string // empty: this user
	Job   tasks.ID
}

func (e *OtherPlaceError) Error() string {
	where := printable.Text(e.Path) + "; run this command there, or"
	if e.Owner != "" {
		where = "a project of " + printable.Text(e.Owner) + ";"
	}
	return fmt.Sprintf("the changes of the job belong to %s get its new and changed files by: scagent fetch -out-dir DIR %s", where, e.Job.Short())
}

// writeProject is Write for a task with a project.
func (w *ResultWriter) writeProject(ctx context.Context, t *api.TaskStatus, p Plan) (notes []string, err error) {
	to, isCopy, err := w.directoryFor(t, p)
	if err != nil {
		return nil, err
	}
	w.Project.Tasks++

	value, err := w.writeValue(ctx, t)
	if err != nil {
		return nil, err
	}
	defer func() { t.Outputs = append(t.Outputs, value...) }()

	c := &inplace.Changes{Task: cmp.Or(t.Retry, t.ID), Index: t.Index, HasFailed: t.State != tasks.StateDone}
	c.IsPartial = isCopy || len(w.Only) > 0
	c.JoblogRow = p.JoblogRow

	if !isCopy { // the agent may no longer have the files of a pending delivery
		if notes, err = inplace.Finish(ctx, to.Top()); err != nil {
			return notes, err
		}
	}
	if isDelivered, err := to.Delivered(c.Task); isDelivered {
		w.Project.Earlier++
		return notes, err
	}

	s := &projectStage{w: w, task: t, top: to.Top(), changes: c, byName: map[string]inplace.Entry{}}
	defer s.remove()
	if err := s.receive(ctx); err != nil {
		return notes, err
	}

	notes = append(notes, s.notes...)
	if len(c.Entries)+len(c.Formers) == 0 {
		return notes, nil
	}
	if err := s.open(); err != nil {
		return notes, writeError{err}
	}

	report, err := to.Deliver(ctx, s.dir, c)
	w.countChanges(&report)
	for _, e := range c.Entries {
		w.noteUnsynced(filepath.Join(to.Top(), e.Name), e.Mode)
	}
	return append(notes, report.Notes...), err
}

func hasOnlyValue(t *api.TaskStatus) bool {
	return len(t.Outputs) == 1 && t.Outputs[0].Name == opaque.ResultName
}

// writeValue writes ValueFile, and takes that output from t.
func (w *ResultWriter) writeValue(ctx context.Context, t *api.TaskStatus) (taken []api.OutputStatus, _ error) {
	i := slices.IndexFunc(t.Outputs, func(out api.OutputStatus) bool { return out.Name == opaque.ResultName })
	if i < 0 || w.ValueFile == "" {
		return nil, nil
	}

	value := t.Outputs[i]
	content, err := w.openContent(ctx, t.ID, &value)
	if err != nil {
		return nil, err
	}
	defer content.Close()

	f, err := os.Create(w.ValueFile)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(tree.CopyExactly(f, content, value.Size), f.Close()); err != nil {
		return nil, err
	}

	t.Outputs = slices.Delete(t.Outputs, i, i+1)
	return []api.OutputStatus{value}, nil
}

func (w *ResultWriter) countChanges(r *inplace.Report) {
	w.Moved += len(r.Written)
	w.Project.Removed += r.Removed

	for i := 0; i < len(r.Written) && w.Written != nil; i++ {
		w.Written[r.Written[i]] = true
	}
}

// directoryFor returns the directory that gets the changes of a task. isCopy says that the user has asked only for its files.
func (w *ResultWriter) directoryFor(t *api.TaskStatus, p Plan) (_ *inplace.Directory, isCopy bool, _ error) {
	sent := t.Origin.Project
	dir := p.Sub
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(w.Dir, dir)
	}

	isProject := projectdir.IsPlaceOf(sent, dir)
	_, isInside := projectdir.NameOf(sent, ".")
	isCopy = w.DirIsChosen || dir != "." && !isProject

	switch {
	case isCopy && !isProject:
		return w.openAside(dir), true, nil
	case !p.Own && !w.ownsProject(t):
		return nil, false, &OtherPlaceError{Path: sent.Path, Owner: cmp.Or(t.Owner, "another user"), Job: t.Run}
	case !isProject && !isInside:
		return nil, false, &OtherPlaceError{Path: sent.Path, Job: t.Run}
	}

	// The job may name a directory that no command would have sent.
	if _, err := projectdir.Locate(sent.Path, ""); err != nil {
		return nil, false, err
	}
	return w.openState(sent), isCopy, nil
}

// projectState is a project as it was sent at one time.
type projectState struct {
	sent *tasks.Project
	dir  *inplace.Directory
}

// maxProjectStates bounds the memory of an executor, which sends its project again and again. An older state is opened anew.
const maxProjectStates = 16

func (w *ResultWriter) openState(sent *tasks.Project) *inplace.Directory {
	open := inplace.Open
	for _, s := range w.states {
		if s.sent.Path != sent.Path {
			continue
		}
		if s.sent.SentAt.Equal(sent.SentAt) {
			return s.dir
		}
		open = s.dir.OpenLater
	}

	dir := open(sent)
	w.states = append(w.states, projectState{sent, dir})
	if len(w.states) > maxProjectStates {
		w.states = w.states[1:]
	}
	return dir
}

func (w *ResultWriter) ownsProject(t *api.TaskStatus) bool {
	return t.Owner != "" && w.ProjectOwner.Owns(t.Owner, w.From)
}

func (w *ResultWriter) openAside(dir string) *inplace.Directory {
	if w.asides == nil {
		w.asides = map[string]*inplace.Directory{}
	}
	if w.asides[dir] == nil {
		w.asides[dir] = inplace.OpenAside(dir)
	}
	return w.asides[dir]
}
