package master

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/master/internal/idset"
	"github.com/scagent/scagent/tasks/master/internal/refusal"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/master/internal/rounds"
	"github.com/scagent/scagent/tasks/syntax/calendar"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// conditions validates the jobs that a submission depends on, and reads their states. The jobs may
// belong to other nodes. The waiting itself is done by each run's start (pending_jobwait.go).
type conditions struct {
	m         *Master // constant
	taskBells taskBells
}

const (
	// askInterval is the polling interval for jobs on other nodes.
	askInterval = 2 * time.Second
	// maxAskTimeout bounds askTimeout.
	maxAskTimeout = 15 * time.Second
)

// ErrBlocked is returned for a retry that would wait for an unsuccessful job. It wraps tasks.ErrBadOptions.
var ErrBlocked error = refusal.Error("the job can't start")

// checkJobInputs returns an error if t uses files of a job that isn't listed in when.Files. when
// may be nil.
func checkJobInputs(when *tasks.Start, t *tasks.Task) error {
	if len(t.JobInputs) == 0 {
		return nil
	}

	var givesFiles idset.Set
	if when != nil {
		givesFiles = idset.Of(when.Files)
	}

	isMissing := func(in tasks.JobInput) bool { return !givesFiles[in.Job] }
	if slices.ContainsFunc(t.JobInputs, isMissing) {
		return fmt.Errorf("%w: job_inputs names a job that is not in after, or for a batch not in files_of", tasks.ErrBadTask)
	}
	return nil
}

// checkSuccess returns an error if the job that s describes can no longer succeed without a retry.
// id identifies the job in the message.
func (s *Summary) checkSuccess(id tasks.ID) error {
	bad := s.Unsuccessful()
	switch {
	case s.Found || s.Search && s.Open():
		return nil
	case bad > 0 && s.Open():
		return fmt.Errorf("%s, which is still running, but in which %d %s didn't succeed", id.Short(), bad, phrase.Plural(bad, "task", "tasks"))
	case bad > 0:
		return fmt.Errorf("%s, in which %d %s didn't succeed", id.Short(), bad, phrase.Plural(bad, "task", "tasks"))
	case s.Interrupted:
		return fmt.Errorf("%s, which was interrupted", id.Short())
	}
	return nil
}

// prepare validates o.Start and fills in its derived fields. t is the submitted task, which is
// empty for a batch.
func (cn *conditions) prepare(ctx context.Context, o *tasks.Options, t *tasks.Task) error {
	if o.Start == nil {
		return checkJobInputs(nil, t)
	}

	when := *o.Start
	if o.Round != nil {
		when.AfterAny = cn.withoutRemovedJobs(ctx, when.AfterAny, when.Files)
	}

	// The run takes the files of a job if its options or its task name that job.
	givesFiles := idset.Of(o.Start.Files)
	for _, in := range t.JobInputs {
		givesFiles[in.Job] = true
	}

	jobs := slices.Concat(when.After, when.AfterAny)
	when.Files = slices.DeleteFunc(slices.Clone(jobs), func(id tasks.ID) bool { return !givesFiles[id] })
	o.Start = &when
	o.Unmatched = true

	if when.Every != "" {
		when.ExactZone = true
		if _, err := calendar.Parse(when.Every, when.Zone, time.Now()); err != nil {
			return fmt.Errorf("%w: every %.80q: %w", tasks.ErrBadOptions, when.Every, err)
		}
		if len(when.Files) > 0 {
			return fmt.Errorf("%w: a schedule can't use the files of other jobs; hint: upload them with the schedule", tasks.ErrBadOptions)
		}
	}

	if err := checkJobInputs(&when, t); err != nil {
		return err
	}
	if rounds.IsRemake(o) { // it inherits these jobs' files from earlier rounds
		return nil
	}

	if err := cn.checkJobs(ctx, jobs); err != nil {
		return err
	}
	return cn.checkRetryCanStart(ctx, o)
}

// askTimeout returns how long a submission waits for the states of jobs. Their owners are asked in turn.
func (cn *conditions) askTimeout(jobs []tasks.ID) time.Duration {
	if cn.m.cfg.TravelTime == nil {
		return askInterval
	}

	timeout := askInterval
	for _, id := range jobs {
		timeout += cn.m.cfg.TravelTime(id)
	}
	return min(timeout, maxAskTimeout)
}

// checkJobs returns an error if one of the jobs is unknown or was removed.
func (cn *conditions) checkJobs(ctx context.Context, jobs []tasks.ID) error {
	ctx, cancel := context.WithTimeout(ctx, cn.askTimeout(jobs))
	defer cancel()

	for _, id := range jobs {
		if _, err := cn.job(ctx, id); errors.Is(err, tasks.ErrUnknown) {
			return fmt.Errorf("%w: can't wait for job %s, which is unknown or was removed; hint: list the jobs with: scagent tasks", tasks.ErrBadOptions, id)
		}
	}
	return nil
}

// withoutRemovedJobs returns jobs without those that have been removed, and so must have ended.
// Jobs in needed are always kept.
func (cn *conditions) withoutRemovedJobs(ctx context.Context, jobs, needed []tasks.ID) []tasks.ID {
	ctx, cancel := context.WithTimeout(ctx, cn.askTimeout(jobs))
	defer cancel()

	isNeeded := idset.Of(needed)
	return slices.DeleteFunc(slices.Clone(jobs), func(id tasks.ID) bool {
		_, err := cn.job(ctx, id)
		return errors.Is(err, tasks.ErrUnknown) && !isNeeded[id]
	})
}

// checkRetryCanStart returns an error if a retry would be cancelled at once, because it waits for the success of a job
// that has not succeeded. A job whose owner does not answer is no error.
func (cn *conditions) checkRetryCanStart(ctx context.Context, o *tasks.Options) error {
	if o.Round == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, cn.askTimeout(o.Start.After))
	defer cancel()

	for _, id := range o.Start.After {
		_, s, _, _ := cn.watchCondition(ctx, id)
		switch err := s.checkSuccess(id); {
		case err == nil:
		case s.Unsuccessful()+s.Unsent == 0: // no retry can add the missing inputs
			return fmt.Errorf("%w: it depends on %w; hint: run map on the remaining inputs, then submit this job again", ErrBlocked, err)
		default:
			return fmt.Errorf("%w: it depends on %w; hint: rerun both with: scagent retry %s %s", ErrBlocked, err, id, o.Round.Job)
		}
	}
	return nil
}

// isLocal reports whether this master looks up the job id itself, rather than asking another node.
func (cn *conditions) isLocal(id tasks.ID) bool {
	return strings.HasPrefix(cn.m.cfg.Node, id.Owner()) || cn.m.cfg.Jobs == nil
}

// job returns the state of a job, round or task on any node. For the id of a job's first run, the
// state includes all retries.
func (cn *conditions) job(ctx context.Context, id tasks.ID) (Summary, error) {
	m := cn.m
	if !cn.isLocal(id) {
		return m.cfg.Jobs.State(ctx, id)
	}

	r, only, err := m.runOf(id)
	if err == nil {
		var j *Job
		if j, err = r.Job(id); j != nil {
			return j.Summary()
		}
	}

	switch {
	case only != nil:
		s, _, err := m.overviewOfTask(id)
		return s, err
	case err != nil:
		return Summary{}, err
	}
	return r.summarize(), nil
}

// watchJob returns the state of a job, and a channel that is closed when that state may have
// changed. The channel may be nil, for example if the job has ended or is on another node. For an
// open job in memory, the summary may contain only the counts.
func (cn *conditions) watchJob(ctx context.Context, id tasks.ID) (Summary, <-chan struct{}, error) {
	if s, changed := cn.watchInMemory(id); changed != nil {
		return s, changed, nil
	}
	s, err := cn.job(ctx, id)

	cn.m.mu.Lock()
	defer cn.m.mu.Unlock()

	switch {
	case !s.Open():
		return s, nil, err
	case cn.isUnloadedLocked(s.Run, id):
		return s, cn.taskBells.of(id).listen(), err
	}
	return s, cn.watchOpenRoundLocked(s.Run), err
}

// watchInMemory is the fast path of watchJob, for open tasks and for open runs that haven't been
// retried. For other ids it returns a nil channel.
func (cn *conditions) watchInMemory(id tasks.ID) (Summary, <-chan struct{}) {
	m := cn.m
	m.mu.Lock()
	defer m.mu.Unlock()

	if r := m.store.run(id); r != nil && r.ended < r.count && !m.retention.IsRetried(id) {
		return Summary{Counts: r.set.counts(r), Search: dispatch.Search(r.Options) != nil}, r.taskEnded.listen()
	}
	if t := m.tasks[id]; t != nil && !t.state().Final() {
		return Summary{Counts: Counts{Queued: 1}}, cn.taskBells.of(id).listen()
	}
	return Summary{}, nil
}

// isUnloadedLocked reports whether a task of a run is queued, and only in the journal.
func (cn *conditions) isUnloadedLocked(run, id tasks.ID) bool {
	r := cn.m.store.run(run)
	if r == nil || r.set.unloaded() == 0 {
		return false
	}
	return slices.ContainsFunc(r.batch.stored.item.Blocks, func(b retention.Block) bool { return !b.Loaded && b.Compare(id) == 0 })
}

// watchOpenRoundLocked returns a channel that is closed when a task ends in the only open run of
// run's job. It returns nil if the job has no open run on this node, or several.
func (cn *conditions) watchOpenRoundLocked(run tasks.ID) <-chan struct{} {
	var open []*Run
	for _, id := range cn.m.retention.RunsOf(run) {
		if r := cn.m.store.run(id); r != nil && r.ended < r.count {
			open = append(open, r)
		}
	}

	if len(open) != 1 {
		return nil
	}
	return open[0].taskEnded.listen()
}

// watchCondition is like watchJob, for an id that a run depends on. If id is an unsuccessful retry
// round, it watches the whole job instead, because later rounds may make up for the failure. It
// returns the id that it watched.
func (cn *conditions) watchCondition(ctx context.Context, id tasks.ID) (tasks.ID, Summary, <-chan struct{}, error) {
	s, changed, err := cn.watchJob(ctx, id)
	if err != nil || s.RetryOf.IsZero() || s.Unsuccessful() == 0 {
		return id, s, changed, err
	}

	whole, changed, err := cn.watchJob(ctx, s.RetryOf)
	return s.RetryOf, whole, changed, err
}
