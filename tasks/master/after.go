package master

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/tasks"
)

// Jobs is what a master needs from its agent for jobs that depend on others.
type Jobs interface {
	// State returns the Counts, Growing, Interrupted, Search, Found and RetryOf of a job of another node, with its retries.
	// The error is tasks.ErrUnknown if that node has forgotten it.
	State(ctx context.Context, id tasks.ID) (Summary, error)
	// Files copies the files of an ended task or run of any node to this one, and holds them. After an error it returns
	// the files that it holds. The error is tasks.ErrUnknown or ErrBadTask if they are gone.
	Files(ctx context.Context, id tasks.ID) ([]JobFile, error)
	// ScheduleFailed reports a run of a schedule that has ended without success.
	ScheduleFailed(schedule tasks.ID, run Summary, first Failure)
}

const (
	// askInterval is the time between two questions about a job of another node.
	askInterval = 2 * time.Second
	// maxAskTimeout bounds askTimeout.
	maxAskTimeout = 15 * time.Second
)

// askTimeout returns how long a submission waits for the states of jobs. Their owners are asked in turn.
func (m *Master) askTimeout(jobs []tasks.ID) time.Duration {
	if m.cfg.TravelTime == nil {
		return askInterval
	}

	timeout := askInterval
	for _, id := range jobs {
		timeout += m.cfg.TravelTime(id)
	}
	return min(timeout, maxAskTimeout)
}

// checkJobs returns an error if a job that a submission names was removed. Its owner may be away.
func (m *Master) checkJobs(ctx context.Context, jobs []tasks.ID) error {
	ctx, cancel := context.WithTimeout(ctx, m.askTimeout(jobs))
	defer cancel()
	for _, id := range jobs {
		if _, err := m.job(ctx, id); errors.Is(err, tasks.ErrUnknown) {
			return fmt.Errorf("%w: the job waits for %s, which its agent does not know, or has removed; see: scagent tasks", tasks.ErrBadOptions, id)
		}
	}
	return nil
}

// withoutRemovedJobs returns jobs without those that were removed, and so have ended. It keeps those in needed.
func (m *Master) withoutRemovedJobs(ctx context.Context, jobs, needed []tasks.ID) []tasks.ID {
	ctx, cancel := context.WithTimeout(ctx, m.askTimeout(jobs))
	defer cancel()

	return slices.DeleteFunc(slices.Clone(jobs), func(id tasks.ID) bool {
		_, err := m.job(ctx, id)
		return errors.Is(err, tasks.ErrUnknown) && !slices.Contains(needed, id)
	})
}

// checkJobInputs returns an error if t takes files that its run does not get. when may be nil.
func checkJobInputs(when *tasks.Start, t *tasks.Task) error {
	if slices.ContainsFunc(t.JobInputs, func(in tasks.JobInput) bool { return when == nil || !slices.Contains(when.Files, in.Job) }) {
		return fmt.Errorf("%w: job_inputs names a job that is not in after, or for a batch not in files_of", tasks.ErrBadTask)
	}
	return nil
}

// job returns the state of a job, round or task of any node. The first id of a job stands for its retries too.
func (m *Master) job(ctx context.Context, id tasks.ID) (Summary, error) {
	if !strings.HasPrefix(m.cfg.Node, id.Owner()) && m.cfg.Jobs != nil {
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

// watchJobLocked is job with a bell that rings when the state may have changed. Only open jobs in memory have a bell, and
// their summary may have only the counts. It releases the lock while it reads other jobs.
func (m *Master) watchJobLocked(ctx context.Context, id tasks.ID) (Summary, *bell, error) {
	if r := m.run(id); r != nil && r.ended < r.count && m.retried[id] == nil {
		return Summary{Counts: r.countsLocked(), Search: r.Options.Search() != nil}, &r.taskEnded, nil
	}
	if t := m.tasks[id]; t != nil && !t.state().Final() {
		return Summary{Counts: Counts{Queued: 1}}, &t.run.taskEnded, nil
	}

	m.mu.Unlock()
	s, err := m.job(ctx, id)
	m.mu.Lock()

	if s.Open() {
		return s, m.bellOfOpenRoundLocked(s.Run), err
	}
	return s, nil, err
}

// bellOfOpenRoundLocked returns the bell of the only open run in the job of a run. It returns nil if that job has no open
// run on this node, or several.
func (m *Master) bellOfOpenRoundLocked(run tasks.ID) *bell {
	var open []*Run
	for _, id := range m.retried.runsOf(run) {
		if r := m.run(id); r != nil && r.ended < r.count {
			open = append(open, r)
		}
	}

	if len(open) != 1 {
		return nil
	}
	return &open[0].taskEnded
}

// watchConditionLocked is watchJobLocked for the id in a condition. Later rounds may make up for an unsuccessful round,
// so it looks at the whole job then. It returns the id that it has looked at.
func (m *Master) watchConditionLocked(ctx context.Context, id tasks.ID) (tasks.ID, Summary, *bell, error) {
	s, changed, err := m.watchJobLocked(ctx, id)
	if err != nil || s.RetryOf.IsZero() || s.Unsuccessful() == 0 {
		return id, s, changed, err
	}

	whole, changed, err := m.watchJobLocked(ctx, s.RetryOf)
	return s.RetryOf, whole, changed, err
}

// checkSuccess returns an error if the job with an id has not succeeded and cannot, unless it is retried.
func (s *Summary) checkSuccess(id tasks.ID) error {
	bad := s.Unsuccessful()
	switch {
	case s.Found || s.Search && s.Open():
		return nil
	case bad > 0:
		return fmt.Errorf("%s, of which %d %s did not end with 0", id.Short(), bad, tasks.Plural(bad, "task", "tasks"))
	case s.Interrupted:
		return fmt.Errorf("%s, which was interrupted", id.Short())
	}
	return nil
}

// ErrBlocked is returned for a retry that would wait for an unsuccessful job. It wraps tasks.ErrBadOptions.
var ErrBlocked error = refusal("the job cannot start")

// checkRetryCanStart returns an error if a retry would be cancelled at once, because it waits for the success of a job
// that has not succeeded. A job whose owner does not answer is no error.
func (m *Master) checkRetryCanStart(ctx context.Context, o *tasks.Options) error {
	if o.Round == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, m.askTimeout(o.Start.After))
	defer cancel()
	m.mu.Lock()
	defer m.mu.Unlock()

	for _, id := range o.Start.After {
		_, s, _, _ := m.watchConditionLocked(ctx, id)
		if err := s.checkSuccess(id); err != nil {
			return fmt.Errorf("%w: it waits for %w; repeat both: scagent retry %s %s", ErrBlocked, err, id, o.Round.Job)
		}
	}
	return nil
}

// awaitJobsLocked returns when the jobs that r waits for have ended, or with the reason why r can never start. It waits for
// all of them at once, because one may end and be removed while another still runs. It releases the lock meanwhile.
func (r *Run) awaitJobsLocked(ctx context.Context, jobs []tasks.ID) error {
	why := make([]string, len(jobs))
	r.extra.start.why = why
	g, ctx := errgroup.WithContext(ctx)
	for i, id := range jobs {
		if !slices.Contains(r.extra.start.Met, id) {
			why[i] = "it waits for " + id.Short() + unansweredText
		}
		g.Go(func() error { return r.awaitJob(ctx, id, &why[i]) })
	}
	r.m.mu.Unlock()
	defer r.m.mu.Lock()
	return g.Wait()
}

// awaitJob is awaitJobsLocked for one job. It gives r the files of that job, and sets why while it waits.
func (r *Run) awaitJob(ctx context.Context, id tasks.ID, why *string) error {
	m, st, when := r.m, r.extra.start, r.Options.Start
	m.mu.Lock()
	defer m.mu.Unlock()
	for !slices.Contains(st.Met, id) {
		watched, s, changed, err := m.watchConditionLocked(ctx, id)
		if failure := s.checkSuccess(id); failure != nil && slices.Contains(when.After, id) {
			return fmt.Errorf("it waited for %w", failure)
		}
		if err == nil && !s.Open() && slices.Contains(when.Files, id) {
			err = r.takeFilesLocked(ctx, id, watched)
		}
		switch *why = "it waits for " + id.Short(); {
		case errors.Is(err, tasks.ErrUnknown) || errors.Is(err, tasks.ErrBadTask):
			return fmt.Errorf("it waited for %s: %w", id.Short(), err)
		case err != nil:
			*why += ": " + err.Error()
		case !s.Open():
			st.Met, *why = append(st.Met, id), ""
			r.saveStartLocked()
			return nil
		}
		atMost := clockInterval
		if changed == nil {
			changed, atMost = &bell{}, askInterval
		}
		if err := m.waitLocked(ctx, changed, atMost); err != nil {
			return err
		}
	}
	return nil
}
