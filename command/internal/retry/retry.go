package retry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobcmd"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// Command is "scagent retry".
var Command = cmdutil.WithAgentOfJob(retryFlags, runRetry)

// retryOptions are the parsed arguments of retry. The operands in Job are the new command.
type retryOptions struct {
	jobflags.Job
	wait         bool
	sendsProject bool
	always       bool
	in, setupIn  []string // the values of -in and -setup-in
	replaces     bool     // the retry overrides the job's command or one of its options
}

func retryFlags(o *retryOptions, f *cmdflag.Set) {
	o.Defaults()
	o.NamesFollow = true
	f.Rest = &o.Operands
	f.Others = map[string]string{
		"shell": "scagent retry ID -- sh -c LINE",
		"limit": "submit, map or change, because a retry keeps its job's limits",
	}

	f.Bool(&o.wait, "wait", "wait for the retry to finish, print its output, download its files, and exit as map does")
	f.Text(&o.OutDir, "out-dir", "with -wait, download the result files to `DIR`")

	ownFlags := f.Names()
	f.StartGroup("Options that replace those of the job")
	f.Bool(&o.sendsProject, "project", "for a -project job, upload the directory again with your latest edits")
	f.Bool(&o.always, "always", "for a -project job, apply a task's changes whatever its exit status")
	f.Add(cmdflag.FuncValue(o.addRetryInput), "in", "`FILE|GLOB[:NAME]`: upload the current versions of these files, replacing the job's files of the same names; for a map job, FILE can contain {} (repeatable)")
	f.Text(&o.Setup.Line, "setup", "use the shell command `LINE` as the setup; the setup's files stay the same")
	f.Add(cmdflag.FuncValue(o.addSetupInput), "setup-in", "`FILE|GLOB[:NAME]`: upload the current versions of these files for the setup, replacing its files of the same names. If the setup previously saw all of the task's files, it now sees only these (repeatable)")
	f.Duration(&o.Setup.Timeout, "setup-timeout", "stop the setup after `DURATION`")
	f.List(&o.Exclude, "exclude", "skip files that match `PATTERN` when uploading the project and -in directories, in addition to the files that the job already excludes (repeatable)")
	f.Hosts(&o.Target.On, "on", "`NAME,…`: run on these workers (repeatable)")
	f.Text(&o.Target.Where, "where", "run on workers that match `EXPR`, see: scagent help query")
	f.Hosts(&o.Target.Except, "except", "`NAME,…`: do not run on these workers (repeatable)")
	o.envFlags(f)
	o.ImageFlag(f)
	o.HowFlags(f)
	replacingFlags := slices.DeleteFunc(f.Names(), func(name string) bool { return slices.Contains(ownFlags, name) })

	o.Common.Define(f)

	f.Finish = func(ids []string) error {
		o.replaces = len(o.Operands) > 0 || len(f.Given(replacingFlags...)) > 0
		if slices.Equal(o.Target.On, []string{"{}"}) { // tasks keep the hosts that their inputs chose anyway
			o.Target.On = nil
		}

		if err := jobcmd.CheckIDs(ids); err != nil {
			return fmt.Errorf("%w%s", err, render.If(len(ids) > 1, "; hint: to give a new command, put -- before it"))
		}
		return o.checkRetry(ids)
	}
}

// cleared returns the names of the options that the user explicitly set to 0, for
// api.RetryRequest.Clear.
func (o *retryOptions) cleared() (names []string) {
	add := func(flag, name string, isZero bool) {
		if isZero && o.Flags.IsSet(flag) {
			names = append(names, name)
		}
	}

	add("timeout", api.ClearTimeout, o.RunOptions.Timeout == 0)
	add("setup-timeout", api.ClearSetupTimeout, o.Setup.Timeout == 0)
	add("retry", api.ClearRetry, o.RunOptions.Retry == 0)
	add("priority", api.ClearPriority, o.RunOptions.Priority == 0)
	return names
}

func (o *retryOptions) checkRetry(ids []string) error {
	if o.Flags.IsSet("out-dir") && !o.wait {
		return errors.New("-out-dir needs -wait; hint: add -wait, or download the files later with: scagent fetch -out-dir DIR " + tasks.QuoteWord(ids[0]))
	}
	if err := o.checkVariables(); err != nil {
		return err
	}
	return cmp.Or(omit.CheckPatterns(o.Exclude), o.CheckImage(), o.CheckSetupLine(), o.RunOptions.Validate(), o.Target.Validate(), cmdflag.CheckWhere(o.Flags, o.Target.Where))
}

// runRetry runs the tasks of jobs that did not succeed once more.
func runRetry(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *retryOptions, operands []string) (int, error) {
	if err := finishDeliveries(ctx, e); err != nil {
		return 0, err
	}

	if !o.wait {
		_, _, err := retryAll(ctx, e, cl, o, operands)
		return cmdutil.ExitOK, err
	}

	status, err := cmdutil.Interruptibly(e, func(ctx context.Context, stop *cmdutil.Interrupter) (int, error) {
		named, rounds, err := retryAll(ctx, e, cl, o, operands)
		if err != nil {
			return 0, err
		}

		status, err := followRounds(ctx, e, cl, o, stop, named, rounds)
		if status != cmdutil.ExitOK || err != nil {
			return status, err
		}
		return cmdutil.ExitOK, checkComplete(ctx, e, cl, named)
	})
	if err == nil || errors.As(err, new(cmdutil.UsageError)) {
		return status, err
	}

	if status := e.Fail(err); status == cmdutil.ExitPipe {
		return status, nil
	}
	return cmdutil.ExitOwn, nil
}

// retried is a job that the user has named.
type retried struct {
	id    tasks.ID // as the user named it
	job   api.RunOverview
	round api.Submitted

	hasRound         bool // a retry was started, so round is valid
	savesCheckpoints bool
}

// retryAll retries each job, starting with the oldest, because newer ones may depend on it. Without
// -wait, it prints the new IDs in the order of the operands. On error, it still prints the IDs of
// the retries that it has started.
func retryAll(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *retryOptions, operands []string) (named, rounds []retried, err error) {
	ids, err := jobcmd.FindIDs(ctx, e, cl, jobcmd.ToChange, operands)
	if errors.As(err, new(cmdutil.UsageError)) && len(operands) > 1 {
		return nil, nil, cmdutil.UsageError{Err: fmt.Errorf("%w; hint: to give a new command, put -- before it", err)}
	}
	if err != nil {
		return nil, nil, err
	}

	named, err = describeJobs(ctx, cl, ids)
	if err != nil {
		return nil, nil, err
	}

	r, err := newRetrier(ctx, e, cl, o)
	if err != nil {
		return nil, nil, err
	}
	defer r.close()

	var failed error
	for i := range named {
		j := &named[i]
		j.hasRound, failed = r.retry(ctx, j)
		if failed != nil {
			break
		}
		if j.hasRound {
			rounds = append(rounds, *j)
		}
	}

	if err := r.report(ctx, ids, rounds); err != nil {
		return nil, nil, err
	}
	return named, rounds, failed
}

// describeJobs looks up the jobs with the given IDs, and returns them oldest first, without
// duplicates.
func describeJobs(ctx context.Context, cl *client.Client, ids []tasks.ID) (described []retried, err error) {
	seen := map[tasks.ID]bool{}
	for _, id := range ids {
		if seen[id] {
			continue
		}
		seen[id] = true

		job, err := cl.Run(ctx, id)
		if err != nil {
			return nil, err
		}
		described = append(described, retried{id: id, job: job})
	}

	slices.SortStableFunc(described, func(a, b retried) int { return firstRunOf(&a.job.RunSummary).CompareAge(firstRunOf(&b.job.RunSummary)) })
	return described, nil
}

// firstRunOf returns the ID of a job's original submission, given that submission or one of its
// retries.
func firstRunOf(r *api.RunSummary) tasks.ID { return cmp.Or(r.RetryOf, r.Run) }

// retrier starts a retry for each job, with the changes that the flags ask for.
type retrier struct {
	env      *cmdutil.Env
	client   *client.Client
	o        *retryOptions
	request  api.RetryRequest
	uploaded []string // the hashes of the uploaded blobs

	// These are for the current job.
	syntax           replacement.Syntax
	shared, perInput []string // the -in values without and with replacement strings
	builder          *taskbuild.Builder
	sent             []transfer.InputFile // the files of -in and -setup-in
	renewed          map[string]bool      // the names that deletedFiles has checked
}

// newRetrier prepares the part of the request that is the same for all jobs.
func newRetrier(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *retryOptions) (*retrier, error) {
	if err := o.ResolveHosts(ctx, e, cl); err != nil {
		return nil, err
	}

	r := &retrier{env: e, client: cl, o: o}
	r.request = api.RetryRequest{
		Argv:      rawtext.EscapeAll(o.Operands),
		On:        o.Target.On,
		Where:     o.Target.Where,
		Except:    o.Target.Except,
		Setup:     o.Setup.Line,
		Clear:     o.cleared(),
		Always:    o.always,
		RoundOnly: true,
	}
	r.request.SetupTimeoutSeconds = o.Setup.Timeout.Seconds()
	r.request.Env, r.request.SecretEnv = o.Variables()
	o.SetOptions(&r.request.Options)
	if err := r.fetchImage(ctx); err != nil {
		return nil, err
	}
	return r, nil
}

// fetchImage adds the image of -image to the request.
func (r *retrier) fetchImage(ctx context.Context) error {
	image, err := r.o.OpenImage()
	if err != nil {
		return err
	}

	if err := r.o.FetchImage(ctx, r.env, r.client); err != nil {
		return err
	}

	r.request.Image = api.ImageSpecOf(image)
	return nil
}

// close lets the agent remove the uploads when their tasks have ended.
func (r *retrier) close() { transfer.DropBlobs(r.client, r.uploaded) }

// retry starts the next round of a job, unless there is nothing to repeat.
func (r *retrier) retry(ctx context.Context, j *retried) (started bool, err error) {
	if j.job.Interrupted && !j.job.Found && j.job.Unsent == 0 {
		r.env.Warn("job %s was interrupted, so the retry doesn't include inputs that it never read", j.id.Short())
	}
	if j.job.Stopping {
		return false, fmt.Errorf("job %s was cancelled and is still stopping; hint: retry it once it has stopped, with: scagent wait %s; scagent retry %[2]s", j.id.Short(), j.id)
	}
	if why := whyNotRepeated(j); why != "" {
		r.env.Messages().Print(cmdmsg.Status, "nothing to retry: %s", why)
		return false, nil
	}

	preview, err := r.preview(ctx, j)
	if isNothingToRepeat(err) && len(r.perInput) == 0 {
		r.env.Messages().Print(cmdmsg.Status, "%s", printable.Text(err.Error()))
		return false, nil
	}
	if err != nil {
		return false, err
	}

	r.warnOfWords(&preview)

	request := r.request
	if slices.Equal(request.On, []string{r.syntax.Whole}) { // as for -on {}
		request.On = nil
	}
	request.Image = preview.Fit(request.Image)
	cl, err := r.addFiles(ctx, j, &preview, &request)
	if err != nil {
		return false, err
	}
	r.warnOfCheckpoint(ctx, j.id, preview.Checkpoint) // check first, because a successful retry removes the checkpoint

	j.round, err = cl.Retry(ctx, j.id, request)
	if cmdutil.HasCode(err, api.CodeNothingToRepeat) {
		r.env.Messages().Print(cmdmsg.Status, "%s", printable.Text(err.Error()))
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if j.round.Duplicate {
		return false, fmt.Errorf("can't retry %s, because the later job %s has the same -key and hasn't failed", j.id.Short(), j.round.ShownID().Short())
	}

	j.savesCheckpoints = len(preview.Checkpoint) > 0
	if j.job.Schedule != nil && !jobcmd.IsActiveSchedule(&j.job) {
		r.env.Warn("schedule %s was cancelled, so this retry runs it only once", j.id.Short())
	}
	if jobcmd.IsActiveSchedule(&j.job) && r.o.replaces {
		r.env.Warn("your changes apply only to this run; hint: to change schedule %s, cancel it and submit it again", j.id.Short())
	}
	if preview.PickledCode {
		r.env.Warn("job %s uses your function and modules as originally submitted, even with -in; hint: to run edited code, detach the calls again", j.id.Short())
	}
	if r.submittedHere(ctx, &j.round) {
		r.warnOfChangedFiles(j, preview.Files)
		r.warnOfOldProject(j, &preview)
	}
	return true, nil
}

// whyNotRepeated returns the reason why a job needs no retry, or "". If the ID is that of an
// earlier retry, only the agent knows whether later ones have made up for its failures.
func whyNotRepeated(j *retried) string {
	job := &j.job.RunSummary
	switch {
	case jobcmd.IsActiveSchedule(&j.job):
		return ""
	case job.Found:
		return j.id.Short() + " already met its -halt success condition"
	case unsuccessful(job) > 0, job.Unsent > 0 && !job.Growing:
		return ""
	case job.Retries != nil && job.FinishedAt == nil:
		return "the failed tasks of " + j.id.Short() + " are already being retried"
	case job.Retries != nil:
		return "every task of " + j.id.Short() + " has since succeeded"
	case job.Growing || job.Queued+job.Running > 0:
		return "no task of " + j.id.Short() + " has failed so far"
	}
	return "every task of " + j.id.Short() + " succeeded"
}

// unsuccessful returns how many tasks of a run have ended without success.
func unsuccessful(r *api.RunSummary) int { return r.Failed + r.Cancelled + r.Lost }

// submittedHere reports whether the retried job was submitted from this host.
func (r *retrier) submittedHere(ctx context.Context, round *api.Submitted) bool {
	if round.From == "" {
		return true
	}
	info, err := r.client.Info(ctx)
	return err == nil && info.ID == round.From
}

// report prints the IDs of the new retries, unless -wait was given, and warns about dependent jobs
// that need a retry too.
func (r *retrier) report(ctx context.Context, ids []tasks.ID, rounds []retried) error {
	position := map[tasks.ID]int{}
	for i, id := range slices.Backward(ids) { // a repeated ID keeps its first position
		position[id] = i
	}
	inOrder := slices.SortedFunc(slices.Values(rounds), func(a, b retried) int { return position[a.id] - position[b.id] })

	for _, j := range inOrder {
		sender.NoteAccepted(r.env, &j.round, false)
		if r.o.wait {
			continue
		}

		if err := sender.PrintSubmitted(ctx, r.env, r.client, &r.o.Common, &j.round, j.savesCheckpoints); err != nil {
			return err
		}
	}
	if len(rounds) == 0 || r.o.Quiet {
		return nil
	}

	r.noteBlockedJobs(ctx, rounds)
	return nil
}
