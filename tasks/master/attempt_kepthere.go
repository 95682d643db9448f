package master

import (
	"fmt"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// noteKeptHere tells the followers why t runs on the submitter's host, or its list only on some workers,
// rather than on other, and how to change that.
func (t *task) noteKeptHere(other *worker, why schedule.KeepReason) {
	name := other.Info.Name
	remedy := "add -on " + tasks.QuoteWord(name)

	text := "running on this host"
	var reason string
	switch why {
	case schedule.OtherIsBusy:
		reason = name + " is busy with other tasks"
	case schedule.OtherIsUsed:
		reason = "other programs are using the CPUs of " + name
	case schedule.IsPrepared:
		reason = "its setup or image is ready here"
	case schedule.ListUsesPath:
		text = "leaving out some workers"
		fallthrough
	case schedule.UsesPath:
		what, err := wire.DecodeTask(t.Spec)
		if err != nil {
			return
		}

		var where string
		where, remedy = describeUseOfPath(&what)
		reason = fmt.Sprintf("%s contains the project's absolute path, which %s can't mount", where, name)
	}

	if reason != "" {
		text += ", because " + reason
	}

	t.run.allocExtraLocked().keptHere = fmt.Sprintf("%s; hint: to run on %s, %s", text, name, remedy)
	t.run.noticeKeptHereLocked()
}

// describeUseOfPath says which part of a task contains its project's absolute path, and how the
// user can avoid that.
func describeUseOfPath(what *tasks.Task) (where, remedy string) {
	for _, name := range slices.Sorted(maps.Keys(what.Env)) {
		if project.NeedsPath(&tasks.Task{Added: tasks.Added{Project: what.Project}, Env: map[string]string{name: what.Env[name]}}) {
			return "the variable " + name, "don't pass it with -env"
		}
	}
	if project.NeedsPath(what) {
		return "the command", "use relative paths"
	}

	file := project.PathStoredIn(what)
	return fmt.Sprintf("%q", file), project.AdviceOnStoredPath(file)
}

// noticeKeptHereLocked sends the followers the notice that noteKeptHere stored, if any. The notice
// is stored because the submitter usually asks for notices only after the task has been assigned.
func (r *Run) noticeKeptHereLocked() {
	if r.extra != nil && r.extra.keptHere != "" {
		r.noticeLocked("path", r.extra.keptHere)
	}
}
