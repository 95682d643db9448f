package sender

import (
	"cmp"
	"context"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/once"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// NoteAccepted tells the user if the agent skipped some workers for a job, found no matching
// worker, or found an earlier job with the same -key.
func NoteAccepted(e *cmdutil.Env, s *api.Submitted, mayBeReused bool) {
	if s.LeftOut != "" {
		e.Warn("skipping some workers: %s", printable.Text(s.LeftOut))
	}

	switch why := printable.Text(s.Unmatched); {
	case why == "":
	case mayBeReused:
		e.Note("unless its results can be reused, the job will wait for a worker: %s", why)
	default:
		e.Status("waiting: %s; hint: the job stays queued until a worker matches, or cancel it with: scagent cancel %s", why, s.ShownID().Short())
	}

	if s.Duplicate {
		e.Note("nothing was submitted, because job %s has the same -key", s.ShownID().Short())
	}
}

// PrintSubmitted prints the id of a detached job, and any notes about where the job is stored.
func PrintSubmitted(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *cmdutil.Common, run *api.Submitted, savesCheckpoints bool) error {
	// NoteLimits reports these fields on stderr. They aren't part of the output that scripts read.
	printed := *run
	printed.BacklogLimit = tasks.Limit{}
	printed.LimitsPerHost = false
	if err := e.Print(o.JSON, &printed, run.ShownID().String()+"\n"); err != nil {
		return err
	}

	if run.Duplicate {
		if _, err := cl.Run(ctx, run.ShownID()); cmdutil.HasCode(err, api.CodeUnknownTask) {
			e.Note("that job succeeded, and has since been removed; hint: to run it again, use a different -key")
			return nil
		}
	}

	keepersHaveJob := run.From != ""
	if keepersHaveJob || o.Quiet {
		return nil
	}

	noteHostMustStayOn(ctx, e, cl, run, savesCheckpoints)
	return nil
}

// WarnOfMissedKeepers warns if a job with a key, limit or schedule stays with an agent that hasn't reached its pool.
func (s *Sender) WarnOfMissedKeepers(ctx context.Context, job *api.OptionsSpec, run *api.Submitted) {
	isOnThisHost := run.From == "" && job.Keep != api.KeepHere
	if !job.AppliesToPool() || !isOnThisHost {
		return
	}

	// The job is accepted, so a failed request only costs the warning.
	if info, _ := s.Client.Info(ctx); info.JoinError != "" && info.Posture == "secured" {
		s.Env.Warn("the job is stored on this host, because the agent hasn't reached its pool; " +
			"note: if the pool has keepers, they don't know the job's key, limits or schedule")
	}
}

// WarnOfNamesakes warns if a job is a new schedule, and the user has others with its name. It was probably meant to replace them.
func (s *Sender) WarnOfNamesakes(ctx context.Context, job *api.OptionsSpec, run *api.Submitted) {
	if job.Every == "" || job.Name == "" || run.Duplicate {
		return
	}
	e, cl := s.Env, s.Client

	// The schedule is accepted, so a failed lookup only costs the warning.
	info, _ := cl.Info(ctx)
	named, _ := cl.Mine(&info).Named(ctx, job.Name)

	var others []string
	for _, n := range named {
		if !n.Open || n.ID == run.ShownID() || n.ID == run.Run {
			continue
		}
		if other, err := cl.Run(ctx, n.ID); err == nil && other.Schedule != nil {
			others = append(others, n.ID.Short())
		}
	}

	if len(others) > 0 {
		e.Warn("%s named %q, and will keep running alongside the new one; hint: stop %s with: scagent cancel %s",
			phrase.Plural(len(others), "an earlier schedule is also", "earlier schedules are also"), printable.Text(job.Name),
			phrase.Plural(len(others), "it", "them"), strings.Join(others, " "))
	}
}

// noteHostMustStayOn explains, once for each agent, that a detached job makes no progress while its host is off.
func noteHostMustStayOn(ctx context.Context, e *cmdutil.Env, cl *client.Client, run *api.Submitted, savesCheckpoints bool) {
	what, until, howToStop := "job", "until all its tasks have started", ""
	switch {
	case run.Schedule:
		what, until = "schedule", "for it to run"
		howToStop = "; hint: to stop the schedule, run: scagent cancel " + run.ShownID().Short()
	case savesCheckpoints:
		until = "until it ends, to receive its checkpoints"
	case !mustWait(ctx, cl, run):
		return
	}

	info, _ := cl.Info(ctx) // the job is accepted all the same
	if once.IsNew(e, "host must stay on", info.ID, until) {
		e.Note("%s stores this %s, and must stay on %s%s; hint: to store jobs on other hosts, see: scagent help keep",
			cmp.Or(printable.Text(info.Name), "this host"), what, until, howToStop)
	}
}

// mustWait reports whether a job is likely to have tasks that start long after its submission.
func mustWait(ctx context.Context, cl *client.Client, run *api.Submitted) bool {
	job, err := cl.Run(ctx, run.Run)
	if err != nil {
		return true
	}
	if job.Wait == nil {
		return false
	}

	switch job.Wait.Code {
	case tasks.WaitTime, tasks.WaitSchedule, tasks.WaitJob, tasks.WaitJobAnswer, tasks.WaitHeld, tasks.WaitNoMatch, tasks.WaitLimit:
		return true
	case tasks.WaitSlots, tasks.WaitTurn, tasks.WaitResource:
		return job.Count > 1 // a single task also waits like this for a moment while its worker is dialled
	}
	return false
}
