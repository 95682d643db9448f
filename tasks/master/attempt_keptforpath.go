package master

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/wire"
)

// noteKeptForPath tells the followers why t runs on the submitter's host and not on a better worker.
func (t *task) noteKeptForPath(passedOver *worker) {
	what, err := wire.DecodeTask(t.Spec)
	if err != nil {
		return
	}

	where, remedy := describeUseOfPath(&what)
	name := passedOver.Info.Name
	t.run.allocExtraLocked().keptForPath = fmt.Sprintf("running on this host, because %s contains the project's absolute path, "+
		"which %s can't mount; hint: to run on %s, %s", where, name, name, remedy)
	t.run.noticeKeptForPathLocked()
}

// describeUseOfPath returns the part of a task that contains its project's path, and how to do without it.
func describeUseOfPath(what *tasks.Task) (where, remedy string) {
	for _, name := range slices.Sorted(maps.Keys(what.Env)) {
		if project.NeedsPath(&tasks.Task{Project: what.Project, Env: map[string]string{name: what.Env[name]}}) {
			return "the variable " + name, "don't pass it with -env"
		}
	}
	if project.NeedsPath(what) {
		return "the command", "use relative paths"
	}

	file := project.PathStoredIn(what)
	if dir := strings.TrimSuffix(path.Dir(file), "/bin"); dir != "." { // a virtualenv has bin/activate
		return fmt.Sprintf("%q", file), fmt.Sprintf("add -exclude %s, and create that directory in the same command", tasks.QuoteWord(dir))
	}
	return fmt.Sprintf("%q", file), "delete the file, and let the task create it"
}

// noticeKeptForPathLocked sends the text of noteKeptForPath, if there is one. The submitter usually
// asks for notices only after the task was assigned.
func (r *Run) noticeKeptForPathLocked() {
	if r.extra != nil && r.extra.keptForPath != "" {
		r.noticeLocked("path", r.extra.keptForPath)
	}
}
