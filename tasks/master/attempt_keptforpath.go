package master

import (
	"fmt"

	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/wire"
)

// noteKeptForPath tells the followers why t runs on the submitter's host and not on a better worker.
func (t *task) noteKeptForPath(passedOver *worker) {
	what, err := wire.DecodeTask(t.Spec)
	if err != nil {
		return
	}

	where := fmt.Sprintf("%q", project.PathStoredIn(&what))
	remedy := "leave that directory out with -exclude, and let the task create it"
	if project.NeedsPath(&what) {
		where = "the command or a variable"
		remedy = "use relative paths"
	}

	name := passedOver.Info.Name
	t.run.allocExtraLocked().keptForPath = fmt.Sprintf("running on this host, because %s contains the project's absolute path, "+
		"which %s can't mount; hint: to run on %s, %s", where, name, name, remedy)
	t.run.noticeKeptForPathLocked()
}

// noticeKeptForPathLocked sends the text of noteKeptForPath, if there is one. The submitter usually
// asks for notices only after the task was assigned.
func (r *Run) noticeKeptForPathLocked() {
	if r.extra != nil && r.extra.keptForPath != "" {
		r.noticeLocked("path", r.extra.keptForPath)
	}
}
