package sender

import (
	"context"
	"fmt"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/release"
)

// checkProject precedes the upload of a project, if the job has one.
func checkProject(ctx context.Context, e *cmdutil.Env, o *jobflags.Job, c *client.Client) error {
	if !o.HasProject() {
		return nil
	}

	number, err := cmdutil.AgentRelease(ctx, c)
	if err != nil {
		return err
	}
	if !number.Has(release.Projects) {
		return cmdutil.OldAgentError{What: release.Projects.Name}
	}

	if job := o.IgnoresEarlierFiles(); job != "" {
		e.InformOf(fmt.Sprintf("the project travels as it is now, without the results that %s has yet to deliver; to get them, add: -in %s", job, tasks.QuoteWord(job+":*")))
	}
	return nil
}

// NoteProject says on a terminal what a builder has sent, if it has a project.
func NoteProject(e *cmdutil.Env, b *taskbuild.Builder) {
	if b.Listing == nil || !e.ErrTerminal {
		return
	}

	top := b.Listing.Project.Path
	line := fmt.Sprintf("sent %s: %s", top, b.Listing.Size)
	if above := projectdir.RepositoryAbove(top); above != "" {
		line += fmt.Sprintf("; its repository stays here, because it lies above; to send it: -project-root %s", tasks.QuoteWord(above))
	}
	e.InformOf(line)
}
