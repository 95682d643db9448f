package retry

import (
	"context"
	"fmt"
	"path"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/inplace"
	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
)

// finishDeliveries finishes applying any changes that a killed command left half-written in the
// current project.
func finishDeliveries(ctx context.Context, e *cmdutil.Env) error {
	notes, err := inplace.Finish(ctx, ".")
	for _, n := range notes {
		e.NoteOf(n.Text)
	}
	return err
}

// openBuilder creates r.builder for a job's files. With -project, it also uploads the project and
// adds it to the request.
func (r *retrier) openBuilder(ctx context.Context, j *retried, preview *api.RetryPreview, request *api.RetryRequest) error {
	rules := r.o.PackingRules(r.env.NoteOf)
	rules.Terms.Gitignore = "-exclude" // retry has no -gitignore
	rules.Task.Project = preview.Project

	if err := r.checkPlace(j, preview.Project); err != nil {
		return err
	}
	if !r.o.sendsProject {
		r.builder = taskbuild.New(rules)
		return r.builder.Upload(ctx, r.client)
	}

	rules.Project = &taskbuild.Project{MaxBytes: omit.ParseRecord(preview.Packing).ProjectMax, Outputs: jobflags.OutputFiles(r.env)}
	rules.Project.Warn = r.env.WarnOf
	rules.ByHash = true
	r.builder = taskbuild.New(rules)
	if err := r.builder.Read(); err != nil {
		return jobflags.ExplainSize(r.env, err)
	}

	err := r.builder.Upload(ctx, r.client)
	r.uploaded = append(r.uploaded, r.builder.TakeUploads()...)
	if err != nil {
		return err
	}
	sender.NoteProject(r.env, r.builder)

	request.Argv = rawtext.EscapeAll(jobflags.NewSpeller(r.builder.Listing, r.env.NoteOf).Command(r.o.Operands))
	request.Project = api.RetryProjectOf(&r.builder.Task)
	r.o.Inputs = append(r.o.Inputs, r.builder.RenewCovers(preview.Files)...)
	return nil
}

// checkPlace returns an error if the retry would read files from the job's project, but isn't being
// run there. The project's path comes from the agent, so it is checked before use.
func (r *retrier) checkPlace(j *retried, p *tasks.Project) error {
	namesFiles := len(r.o.in)+len(r.o.setupIn) > 0
	switch {
	case p == nil && r.o.sendsProject:
		return fmt.Errorf("job %s has no project; hint: submit it again with -project, or upload individual files with -in", j.id.Short())
	case p == nil || !r.o.sendsProject && !namesFiles:
		return nil
	case r.o.sendsProject && inplace.HasLaterRun(p):
		return fmt.Errorf("a later map used the job log of %s, so a retry could apply changes twice; hint: rerun that map with -resume-failed", j.id.Short())
	}

	here, err := projectdir.Locate(".", p.Path)
	if err != nil || namesFiles && here.Start != p.Start {
		return fmt.Errorf("job %s was submitted from %s; hint: run retry in that directory", j.id.Short(), path.Join(p.Path, p.Start))
	}
	return nil
}

func (r *retrier) warnOfOldProject(j *retried, preview *api.RetryPreview) {
	if preview.Project != nil && !r.o.sendsProject {
		r.env.Note("retrying %s with the files that were originally uploaded; hint: to use your current files, retry with -project", j.id.Short())
	}
}
