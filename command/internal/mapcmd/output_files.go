package mapcmd

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"strconv"

	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/inplace"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// writeFiles downloads the result files of an input's task. Unless the job has a project, files from
// an -out without replacement strings go into a directory named after the input's number.
func (m *mapper) writeFiles(ctx context.Context, job *openJob, t *api.TaskStatus) (notes []string, err error) {
	plan := delivery.Plan{
		Places:   job.places,
		Outputs:  job.outputs.Globs(outputs.Plain),
		Always:   job.outputs.Globs(outputs.Always),
		Sent:     job.sent,
		Own:      true,
		Confined: len(m.o.each.results) == 0,
	}
	if m.o.numbersResults() {
		plan.Sub = strconv.Itoa(job.Seq)
	}
	if m.o.HasProject() && m.o.joblog != "" {
		plan.JoblogRow = follow.JoblogRow{Seq: job.Seq, Command: m.template.line(&job.Input)}.Line(t, 0)
	}

	all, err := m.files.Receive(ctx, t, plan)
	return delivery.NotesBeyondNotice(t, all), err
}

// noteSavedFiles says where the files of a cancelled task are, or why they could not be written.
func (m *mapper) noteSavedFiles(job *openJob, notes []string, err error) {
	m.fileWarnings.print(m.Out.Printer, job.Seq, notes)
	if err != nil {
		m.Out.Warn("input %d: %s", job.Seq, printable.Text(err.Error()))
	}
}

func (o *mapOptions) numbersResults() bool { return len(o.Outputs) > 0 && !o.HasProject() }

// noteNumberedDirs tells the user, once, that results are saved in numbered directories and not
// under their own paths.
func (m *mapper) noteNumberedDirs(job *openJob, t *api.TaskStatus) {
	if m.saidNumbered || !m.o.numbersResults() || t.State != tasks.StateDone {
		return
	}
	m.saidNumbered = true

	// Suggest -project only for a glob, because a file with the same name in every task would
	// conflict.
	first := m.o.Outputs[0]
	remedy := "to choose their paths, put {} or {#} in -out"
	if filetree.IsPattern(first) && m.o.WorksAsProject() && !m.o.Flags.IsSet("out-dir") {
		remedy = "if each task writes different file names, download them in place with: " + m.Env.LineWith("-project")
	} else if !filetree.IsPattern(first) {
		remedy = "to choose their paths, use: -out " + tasks.QuoteWord(first+":"+path.Join(path.Dir(first), "{#}-"+path.Base(first)))
	}

	example := filepath.Join(m.o.OutDir, strconv.Itoa(job.Seq), first)
	m.Out.Note("%s", printable.Text(fmt.Sprintf("results are saved in numbered directories, such as %s; hint: %s", example, remedy)))
}

// maxNamedConflicts is how many conflicts are printed before the last one.
const maxNamedConflicts = 10

// noteUnwritten records a failure to write a task's files as the command's error. If that replaces
// an earlier conflict, it prints the conflict first, because the user must look at each one.
// Consecutive tasks with the same conflict share one message.
func (m *mapper) noteUnwritten(job *openJob, err error) {
	last, wasConflict := errors.AsType[*inplace.ConflictError](m.failed)
	switch {
	case !wasConflict:
	case cmdmsg.Summary(last.Error()) == cmdmsg.Summary(err.Error()):
		m.sameConflicts++
	default:
		m.sameConflicts = 0
		m.conflicts++
		if m.conflicts <= maxNamedConflicts {
			m.Out.Error("%s", m.failed)
		}
	}

	others := fmt.Sprintf(" and %d %s", m.sameConflicts, phrase.Plural(m.sameConflicts, "other", "others"))
	m.failed = fmt.Errorf("input %d%s: %w", job.Seq, render.If(m.sameConflicts > 0, others), err)
	if m.sameConflicts > 0 {
		m.failed = fmt.Errorf("%w; note: the other tasks' versions are in .scagent-conflicts too, in one directory per task", m.failed)
	}
	if unnamed := m.conflicts - maxNamedConflicts; unnamed > 0 {
		m.failed = fmt.Errorf("%w; note: %d more %s conflicts", m.failed, unnamed, phrase.Plural(unnamed, "task has", "tasks have"))
	}
}
