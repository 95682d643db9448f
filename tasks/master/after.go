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
	// State returns the Counts, Growing and Interrupted of a task or run of another node. The error is tasks.ErrUnknown if that node has
	// forgotten it.
	State(ctx context.Context, id tasks.ID) (Summary, error)
	// Files copies the files of an ended task or run of any node to this one, and holds them. After an error it returns
	// the files that it holds. The error is tasks.ErrUnknown or ErrBadTask if they are gone.
	Files(ctx context.Context, id tasks.ID) ([]tasks.Input, error)
	// ScheduleFailed reports a run of a schedule that has ended without success.
	ScheduleFailed(schedule tasks.ID, run Summary)
}

const (
	// askInterval is the time between two questions about a job of another node.
	askInterval = 2 * time.Second
)

// checkJobs returns an error if a job that a submission names was removed. Its owner may be away.
func (m *Master) checkJobs(ctx context.Context, jobs []tasks.ID) error {
	ctx, cancel := context.WithTimeout(ctx, askInterval)
	defer cancel()
	for _, id := range jobs {
		if _, err := m.job(ctx, id); errors.Is(err, tasks.ErrUnknown) {
			return fmt.Errorf("%w: the job waits for %s, which its agent does not know, or has removed; see: scagent tasks", tasks.ErrBadOptions, id)
		}
	}
	return nil
}

// checkJobInputs returns an error if t takes files that its run does not get. when may be nil.
func checkJobInputs(when *tasks.Start, t *tasks.Task) error {
	if slices.ContainsFunc(t.JobInputs, func(in tasks.JobInput) bool { return when == nil || !slices.Contains(when.Files, in.Job) }) {
		return fmt.Errorf("%w: job_inputs names a job that is not in after, or for a batch not in files_of", tasks.ErrBadTask)
	}
	return nil
}

// job returns the state of a task or run of any node.
func (m *Master) job(ctx context.Context, id tasks.ID) (s Summary, err error) {
	if !strings.HasPrefix(m.cfg.Node, id.Owner()) && m.cfg.Jobs != nil {
		return m.cfg.Jobs.State(ctx, id)
	}
	r, err := m.Run(id)
	if errors.Is(err, tasks.ErrUnknown) {
		s, _, err = m.overviewOfTask(id)
	} else if err == nil {
		s = r.summarize()
	}
	return s, err
}

// watchJobLocked is job with a bell that rings when the state may have changed. Only open jobs in memory have a bell, and
// their summary has only the counts. For others it releases the lock meanwhile.
func (m *Master) watchJobLocked(ctx context.Context, id tasks.ID) (Summary, *bell, error) {
	if r := m.run(id); r != nil && r.ended < r.count {
		return Summary{Counts: r.countsLocked()}, &r.taskEnded, nil
	}
	if t := m.tasks[id]; t != nil && !t.state().Final() {
		return Summary{Counts: Counts{Queued: 1}}, &t.run.taskEnded, nil
	}
	m.mu.Unlock()
	defer m.mu.Lock()
	s, err := m.job(ctx, id)
	return s, nil, err
}

// awaitJobsLocked returns when the jobs that r waits for have ended, or with the reason why r can never start. It waits for
// all of them at once, because one may end and be removed while another still runs. It releases the lock meanwhile.
func (r *Run) awaitJobsLocked(ctx context.Context, jobs []tasks.ID) error {
	why := make([]string, len(jobs))
	r.extra.start.why = why
	g, ctx := errgroup.WithContext(ctx)
	for i, id := range jobs {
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
		s, changed, err := m.watchJobLocked(ctx, id)
		if bad := s.Failed + s.Cancelled + s.Lost; bad > 0 && slices.Contains(when.After, id) {
			return fmt.Errorf("it waited for %s, of which %d %s did not end with 0", id.Short(), bad, tasks.Plural(bad, "task", "tasks"))
		}
		if s.Interrupted && slices.Contains(when.After, id) {
			return fmt.Errorf("it waited for %s, which was interrupted", id.Short())
		}
		if err == nil && !s.Open() && slices.Contains(when.Files, id) {
			err = r.takeFilesLocked(ctx, id)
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
