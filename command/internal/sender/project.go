package sender

import (
	"fmt"

	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/once"
	"github.com/scagent/scagent/tasks"
)

// warnOfProject warns if the project won't include the results of an -after job.
func warnOfProject(e *cmdutil.Env, o *jobflags.Job) {
	if !o.HasProject() {
		return
	}

	if job := o.IgnoresEarlierFiles(); job != "" {
		e.WarnOf(fmt.Sprintf("the project is uploaded as it is now, without the results of %s; hint: to include them, add -in %s", job, tasks.QuoteWord(job+":*")))
	}
}

// NoteProject tells the user if the git repository starts above the project, so that git will not work in its tasks.
// The note appears once for each project, and only on a terminal.
func NoteProject(e *cmdutil.Env, b *taskbuild.Builder) {
	if b.Listing == nil || !e.ErrTerminal || e.Quiet {
		return
	}

	top := b.Listing.Project.Path
	if above := projectdir.RepositoryAbove(top); above != "" && once.IsNew(e, "repository above", top) {
		e.NoteOf("the git repository starts above this directory, so it wasn't uploaded; hint: if tasks need it, add -project-root " + tasks.QuoteWord(above))
	}
}
