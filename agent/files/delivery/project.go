package delivery

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/notice"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/agent/files/inplace"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// OtherPlaceError says that a job's changes weren't applied, because its project is in another
// directory or belongs to another user.
type OtherPlaceError struct {
	Path  string // the project's directory
	Owner string // the job's owner, or empty if that is this user
	Job   tasks.ID

	Always bool // the changes of failed tasks are wanted too
}

func (e *OtherPlaceError) Error() string {
	where := printable.Text(e.Path) + "; hint: run this command in that directory; hint: or"
	if e.Owner != "" {
		where = "a project of " + printable.Text(e.Owner) + "; hint:"
	}

	fetch := "scagent fetch"
	if e.Always {
		fetch += " -always"
	}
	return fmt.Sprintf("the job's changes belong to %s download its new and changed files with: %s -out-dir DIR %s", where, fetch, e.Job.Short())
}

// deliverChanges applies a task's changes to its project. It downloads all of them before it
// applies any.
func (r *Receiver) deliverChanges(ctx context.Context, t *api.TaskStatus, p Plan) (notes []note.Note, err error) {
	to, isCopy, err := r.directoryFor(t, p)
	if err != nil {
		return nil, err
	}
	r.tally.ProjectTasks++

	value, err := r.deliverValue(ctx, t, p)
	if err != nil {
		return nil, err
	}
	defer func() { t.Outputs = append(t.Outputs, value...) }()

	if !isCopy { // finish interrupted deliveries first: the agent may no longer have their files
		if notes, err = inplace.Finish(ctx, to.Top()); err != nil {
			return notes, err
		}
	}
	if isDelivered, err := to.Delivered(idOf(t), p.isAlways); isDelivered {
		r.tally.Earlier++
		return notes, err
	}
	if !slices.ContainsFunc(t.Outputs, isTree) { // the worker failed while collecting the changes
		return notes, nil
	}

	appliesFailure := p.isAlways && !isCopy
	if appliesFailure && p.kept != nil && !p.hasExited { // don't download what won't be applied
		refusal, err := r.refusePart(t, p)
		return append(notes, refusal...), err
	}

	site := &projectSite{top: to.Top(), origin: t.Origin.Unescaped(), hasFailed: t.State != tasks.StateDone, isAlways: p.isAlways, isCopy: isCopy}
	s := newStage(r, t, site)
	defer s.remove()

	if p.kept != nil {
		s.kept = &keptFiles{returned: p.kept.returned} // withRoom may call this twice
	}

	c, err := site.stageChanges(ctx, s)
	if gone := s.kept.failure(t); err == nil && appliesFailure && gone != nil {
		return notes, fmt.Errorf("%w; note: no changes were applied; hint: download the others with: scagent fetch -always -out-dir DIR %s", gone, t.ID.Short())
	}
	if err == nil && appliesFailure && (!p.hasExited || slices.ContainsFunc(s.notes, isPartialNote)) {
		refusal, err := r.refusePart(t, p)
		return slices.Concat(notes, slices.DeleteFunc(s.notes, isPartialNote), refusal), err
	}

	omission := cmp.Or(s.takeOmission(), site.omission())
	if notes = append(notes, s.notes...); err != nil || len(c.Entries)+len(c.Formers) == 0 {
		return notes, cmp.Or(err, omission)
	}
	c.IsPartial = isCopy || len(r.cfg.Only) > 0 || omission != nil
	c.IsDoubtful = notice.IsDoubtful(t)
	c.JoblogRow = p.JoblogRow

	dir, err := site.stageDir(s)
	if err != nil {
		return notes, writeError{err}
	}

	report, err := to.Deliver(ctx, dir, c)
	r.countWritten(report.Written...)
	r.tally.Removed += report.Removed
	if err == nil && omission == nil {
		r.reportFetched(ctx, t)
	}
	return append(notes, report.Notes...), cmp.Or(err, omission)
}

func isValue(out api.OutputStatus) bool { return out.Name == opaque.ResultName }

func hasOnlyValue(t *api.TaskStatus) bool { return len(t.Outputs) == 1 && isValue(t.Outputs[0]) }

// deliverValue removes the return value of a function call from t.Outputs, and writes it to
// Plan.ValueFile if that is set. It returns the removed output.
func (r *Receiver) deliverValue(ctx context.Context, t *api.TaskStatus, p Plan) (taken []api.OutputStatus, err error) {
	i := slices.IndexFunc(t.Outputs, isValue)
	if i < 0 {
		return nil, nil
	}

	call := *t
	call.Outputs = []api.OutputStatus{t.Outputs[i]}
	t.Outputs = slices.Delete(t.Outputs, i, i+1)

	if p.ValueFile != "" {
		call.State = tasks.StateDone // so that the file doesn't get tree.FailedSuffix
		_, err = r.deliverOutputs(ctx, &call, p)
	}
	return call.Outputs, err
}

// directoryFor returns the directory that receives a task's changes. isCopy reports that the user
// asked only for a copy of the new and changed files, so nothing is removed.
func (r *Receiver) directoryFor(t *api.TaskStatus, p Plan) (_ *inplace.Directory, isCopy bool, _ error) {
	sent := t.Origin.Project
	dir := p.Sub
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(r.cfg.Dir, dir)
	}

	isProject := projectdir.IsPlaceOf(sent, dir)
	_, isInside := projectdir.NameOf(sent, ".")
	isCopy = r.cfg.DirIsChosen || dir != "." && !isProject

	switch {
	case isCopy && !isProject:
		return r.openAside(dir, sent), true, nil
	case !p.Own && !r.Owns(t):
		return nil, false, &OtherPlaceError{Path: sent.Path, Owner: cmp.Or(t.Owner, "another user"), Job: r.shownID(t), Always: r.cfg.Always}
	case !isProject && !isInside:
		return nil, false, &OtherPlaceError{Path: sent.Path, Job: r.shownID(t), Always: r.cfg.Always}
	}

	// Don't trust the path in the job: it could be a directory that scagent refuses to use as a
	// project.
	if _, err := projectdir.Locate(sent.Path, ""); err != nil {
		return nil, false, err
	}
	return r.openState(sent), isCopy, nil
}

// projectState is one uploaded version of a project, with the Directory that applies changes to it.
type projectState struct {
	sent *tasks.Project
	dir  *inplace.Directory
}

// maxProjectStates limits how many project versions a Receiver keeps open. It bounds the memory of
// an executor, which uploads its project again and again. An older version is reopened if needed.
const maxProjectStates = 16

func (r *Receiver) openState(sent *tasks.Project) *inplace.Directory {
	open := func(p *tasks.Project) *inplace.Directory { return inplace.Open(p, r.ledger) }
	for _, s := range r.states {
		if s.sent.Path != sent.Path {
			continue
		}
		if s.sent.SentAt.Equal(sent.SentAt) {
			return s.dir
		}
		open = s.dir.OpenLater
	}

	dir := open(sent)
	r.states = append(r.states, projectState{sent, dir})
	if len(r.states) > maxProjectStates {
		r.states = r.states[1:]
	}
	return dir
}

func (r *Receiver) openAside(dir string, sent *tasks.Project) *inplace.Directory {
	if r.asides[dir] == nil {
		r.asides[dir] = inplace.OpenAside(dir, sent.SentAt, r.ledger)
	}
	return r.asides[dir]
}

// settleChangedMeanwhile deals with local files that changed while the job was running, and returns a
// warning about them. It checks only the last project version that was opened.
func (r *Receiver) settleChangedMeanwhile() []note.Note {
	if len(r.states) == 0 {
		return nil
	}

	last := r.states[len(r.states)-1]
	meanwhile := last.dir.SettleChangedMeanwhile()
	if meanwhile.Changed.Count == 0 {
		return nil
	}

	hint := "if you use a tool like make, touch the changed sources and delete the changed build products"
	switch {
	case len(last.sent.CacheDirs) > 0: // the worker dates the edits for its build directory
		hint = "to include them, run the job again"
	case meanwhile.AreTouched:
		hint = "if any of them are build products, delete them"
	}
	return []note.Note{note.New(note.ChangedMeanwhile, "the job's results don't reflect later local changes to %s; hint: %s", meanwhile.Changed, hint)}
}
