// Package notice produces the warnings and advice that a user should see along with a task's
// status.
//
// [Of] turns the advisory fields of tasks.Cause into notices. The commands, the Python and Node.js
// packages and the Go API all show them through a [Printer], so they all give the same warnings. A
// new field needs a rule here, and a row in
// command/internal/scenarios/message_notices_linux_test.go.
package notice

import (
	"cmp"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/mine/missed"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// Code is the subject of a Notice.
type Code string

// These notices warn of data that may be wrong.
const (
	SetupWarning   Code = "setup_warning"
	Omission       Code = "omission"
	ResultsLost    Code = "results_lost"
	LeftOut        Code = "left_out"
	RanWithout     Code = "ran_without_program"
	OtherShell     Code = "other_shell"
	UnfinishedFile Code = "unfinished_file"
	DoubtfulInput  Code = "doubtful_input"
	MissedPaths    Code = "missed_paths"
	StoredPath     Code = "stored_path"
)

// These notices only give advice.
const (
	LeftProcesses    Code = "left_processes"
	OtherPath        Code = "other_path"
	DiscardedFile    Code = "discarded_file"
	StrayFile        Code = "stray_file"
	MissingOutputDir Code = "missing_output_dir"
	NoProgram        Code = "no_program"
	ProgramInHome    Code = "program_in_home"
	MissingVariables Code = "missing_variables"
	NotReusable      Code = "not_reusable"
)

// WarnsOfData reports whether c warns that data may be wrong. Such notices are shown even with -q.
func (c Code) WarnsOfData() bool {
	return c.explainsDoubt() || slices.Contains([]Code{SetupWarning, Omission, ResultsLost, LeftOut, MissedPaths, StoredPath}, c)
}

func (c Code) explainsDoubt() bool {
	return slices.Contains([]Code{RanWithout, OtherShell, UnfinishedFile, DoubtfulInput}, c)
}

// Notice is one remark about a result.
type Notice struct {
	Code Code
	Text string // safe to print

	topic      string // a job shows only one notice for each code and topic
	isOfItself bool   // shown for every task, rather than once for the job

	condition string // identifies a condition that outlasts the job; empty for other notices

	found *missed.Findings // for MissedPaths
}

// Context is what the caller knows about a job in addition to the task's result. The zero value is
// valid.
type Context struct {
	Name string // what to call the task, such as its worker or input; default: its ID

	// HasImage is set if the job uses an image. The results of a batch don't always say so.
	HasImage bool
	// HasPath says that the job sets PATH, as with -env PATH.
	HasPath bool
	// NeedsGPU says that the job has -need gpu, which rules out images.
	NeedsGPU bool
	// IsCall is set if the task is a function call from the Python or Node.js package.
	IsCall bool
	// OmitsFailures says that the errors of tasks are not printed.
	OmitsFailures bool

	// HowToKeep returns advice on how to keep a file that was discarded. It is nil if the caller
	// doesn't know the job's command line.
	HowToKeep func(name string) string

	project string // from Printer.Project
}

// Of returns the notices of a task that has ended.
func Of(t *api.TaskStatus, c Context) []Notice {
	if t.Cause == nil && t.Notice == "" && t.State == tasks.StateDone {
		return nil
	}

	r := &reading{Context: c, task: t, cause: t.Cause.OrZero()}
	r.Name = cmp.Or(c.Name, "task "+t.ID.Short())

	r.readRemarks()
	r.readProjectPath()
	r.readVariables()
	r.readFiles()
	r.readPrograms()
	r.readMissedPaths()
	if source := r.cause.DoubtfulInput; source != "" {
		r.add(DoubtfulInput, "the result may be wrong, because it uses a file from a task that had a warning; hint: see that warning with: scagent status %s", source)
	}

	for i := range r.notices {
		r.notices[i].Text = printable.Text(r.notices[i].Text)
	}
	return r.notices
}

// IsDoubtful reports whether a task has succeeded, although there is evidence that it has not done all its work.
func IsDoubtful(t *api.TaskStatus) bool {
	c := t.Cause.OrZero()
	return t.State == tasks.StateDone && cmp.Or(c.MissingProgram, c.NotFound, c.BashSyntax, c.UnfinishedFile, c.SetupWarning, c.DoubtfulInput) != ""
}

// SourceOfDoubt returns the ID of the task whose warning casts doubt on t's output files. That is
// either t itself or a task whose file t used. It returns "" if there is none.
func SourceOfDoubt(t *api.TaskStatus) string {
	switch source := t.Cause.OrZero().DoubtfulInput; {
	case source != "":
		return source
	case IsDoubtful(t) && ExplainsDoubt(t):
		return t.ID.String()
	}
	return ""
}

// ExplainsDoubt reports whether Of returns a notice that explains why t is doubtful. It may not:
// there is no notice for a missing program that this host lacks too.
func ExplainsDoubt(t *api.TaskStatus) bool {
	return slices.ContainsFunc(Of(t, Context{}), func(n Notice) bool { return n.Code.explainsDoubt() })
}
