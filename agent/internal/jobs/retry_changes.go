package jobs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// retryChanges is a Retry that is ready to apply: any files that it refers to are in the backend.
type retryChanges struct {
	Retry
	target     *master.TargetChange // nil if the target is unchanged
	files      *replacedInputs      // replacement inputs for all tasks, or nil
	setupFiles *replacedInputs      // replacement inputs for the setup, or nil
	project    *tasks.Task          // the replacement project, from newProject

	syntax replacement.Syntax // a batch's placeholder syntax; set by changeBatchOptions

	firstOptions func() (tasks.Options, error) // reads the options with which the job was submitted
}

// changeTarget applies the changes of a retry to the target of a batch or a schedule. It returns an error if -except
// excludes every worker that the target names, because the round would wait for a worker that can never match.
func (c *retryChanges) changeTarget(t *tasks.Target) error {
	*t = c.target.Apply(*t)
	if len(c.Except) == 0 || len(t.On) == 0 {
		return nil
	}

	for _, name := range t.On {
		if !isExcepted(name, t.Except) {
			return nil
		}
	}
	return fmt.Errorf("%w: the job runs only on %s, which -except excludes; hint: choose other workers with -on or -where",
		tasks.ErrNoMatch, phrase.Shorten(strings.Join(t.On, ","), 200))
}

// targetOfRound returns the changed target of a batch. If -except excludes the workers that an earlier retry has named, the
// tasks return to the target of the job.
func (c *retryChanges) targetOfRound(batch *master.Repetition) (t tasks.Target, err error) {
	for _, t = range []tasks.Target{batch.Target, batch.FirstTarget} {
		if err = c.changeTarget(&t); err == nil {
			break
		}
	}
	return t, err
}

// isExcepted reports whether except is certain to exclude every worker that name matches. name may
// be a pattern.
func isExcepted(name string, except []string) bool {
	if tasks.IsNamePattern(name) {
		return slices.Contains(except, name)
	}
	return slices.ContainsFunc(except, func(pattern string) bool { return tasks.NameExcludes(pattern, name) })
}

// changeImage gives a task the new image, if there is one.
func (c *retryChanges) changeImage(t *tasks.Task) error {
	if c.Image == nil {
		return nil
	}

	image := c.Image.Image()
	if t.Entrypoint && lacksConfig(image) {
		return api.BadRequest("the job uses its image's ENTRYPOINT, but %s was uploaded without a configuration; "+
			"hint: use an image with an ENTRYPOINT, or submit the tasks again", phrase.Shorten(image.Name, 100))
	}

	t.Image = image
	return nil
}

// lacksConfig reports whether an image has no ENTRYPOINT, CMD, WORKDIR or USER. It is false for an
// unresolved reference, which gets its configuration later.
func lacksConfig(image *tasks.Image) bool {
	return len(image.Variants) > 0 && !slices.ContainsFunc(image.Variants, func(v tasks.ImageVariant) bool {
		hasCommand := len(v.Entrypoint) > 0 || len(v.Cmd) > 0
		return hasCommand || v.WorkDir != "" || v.User != ""
	})
}

// changesOf prepares a retry request to be applied, by checking and storing its files.
func (svc *Service) changesOf(ctx context.Context, id tasks.ID, req Retry) (c *retryChanges, err error) {
	c = &retryChanges{Retry: req}
	c.firstOptions = func() (tasks.Options, error) { return svc.firstOptions(id) }
	if len(c.On) > 0 || c.Where != "" || len(c.Except) > 0 {
		c.target = &master.TargetChange{On: c.On, Where: c.Where, Except: c.Except}
	}
	if c.files, err = newReplacedInputs(ctx, svc.backend, c.Files); err != nil {
		return nil, err
	}
	if c.project, err = newProject(ctx, svc.backend, c.Project); err != nil {
		return nil, err
	}
	c.setupFiles, err = newReplacedInputs(ctx, svc.backend, c.SetupFiles)
	return c, err
}

// changeSubmission applies the changes of a retry to the task and the options of a submission.
func (svc *Service) changeSubmission(ctx context.Context, s *tasks.Submission, c *retryChanges) (err error) {
	if len(c.TaskFiles) > 0 {
		return api.BadRequest("task_files applies only to a batch; hint: use files")
	}

	old := s.Task
	s.Task.Inputs = slices.Clone(s.Task.Inputs) // don't modify a schedule's stored task
	if c.Argv != nil {
		setCommand(&s.Task, rawtext.UnescapeAll(c.Argv))
	}
	if err := svc.changeTask(ctx, &s.Task, nil, c); err != nil {
		return filesGone(err)
	}
	svc.renewInterpreter(s, &old)

	s.Options.Detached = true
	s.Options.Owner = retryOwner(ctx, &s.Options)
	c.addTo(&s.Options)
	return c.changeOptions(&s.Options)
}

// changeBatchOptions applies the changes of a retry to the options of a batch.
func (c *retryChanges) changeBatchOptions(ctx context.Context, o *tasks.Options) (err error) {
	o.Owner = retryOwner(ctx, o)
	c.addTo(o)
	c.syntax = replacement.ParseSyntax(o.Syntax)
	if c.Argv != nil {
		o.Command = (&tasks.Task{Kind: tasks.Command, Argv: rawtext.UnescapeAll(c.Argv)}).TypedLine()
	}
	return c.changeOptions(o)
}

// changeOptions resets the options listed in c.Clear, and then applies c.Options.
func (c *retryChanges) changeOptions(o *tasks.Options) (err error) {
	for _, name := range c.Clear {
		switch name {
		case api.ClearTimeout:
			o.Timeout = 0
		case api.ClearRetry:
			o.Retry = 0
		case api.ClearPriority:
			o.Priority = 0
		case api.ClearSetupTimeout: // handled by changeSetupTimeout
		default:
			return api.BadRequest("invalid value %.80q in clear: expected timeout_seconds, setup_timeout_seconds, retry or priority", name)
		}
	}

	if err := cmp.Or(checkStartAndKey(&c.Options, c.firstOptions), checkLimitsAndPace(&c.Options, o)); err != nil {
		return err
	}

	*o, err = c.Options.Apply(*o)
	return err
}

// retryOwner returns the owner of a retry. A job keeps its owner, even if another user retries it.
func retryOwner(ctx context.Context, job *tasks.Options) string {
	return cmp.Or(job.Owner, CallerOf(ctx))
}

// changeInput applies the changes of a retry to a task of a batch.
func (svc *Service) changeInput(ctx context.Context, t *tasks.Task, index uint32, c *retryChanges) error {
	if err := svc.completeDraft(ctx, t, index, c); err != nil {
		return err
	}

	replaceCommand(t, index, c.Argv, c.syntax)
	if t.Origin != nil && (len(c.On) > 0 || c.Where != "") {
		t.Origin.On = ""
	}
	return svc.changeTask(ctx, t, c.TaskFiles[index], c)
}

// changeTask applies a retry's changes to t, except for the command, which the caller has already
// replaced. ownFiles are replacement files for this task alone, and may be nil.
func (svc *Service) changeTask(ctx context.Context, t *tasks.Task, ownFiles *api.RetryFiles, c *retryChanges) error {
	t.By = api.UserOf(ctx)
	if err := c.changeImage(t); err != nil {
		return err
	}

	own, err := newReplacedInputs(ctx, svc.backend, ownFiles)
	if err != nil {
		return err
	}
	if err := c.applyShared(t); err != nil {
		return err
	}
	if err := own.apply(t); err != nil {
		return err
	}
	return (&converter{ctx: ctx, b: svc.backend}).settle(t)
}
