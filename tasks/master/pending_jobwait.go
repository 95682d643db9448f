package master

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/idset"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/rounds"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Jobs is what a master needs from its agent for jobs that depend on others.
type Jobs interface {
	// State returns the Name, Line, Counts, Growing, Interrupted, Search, Found and RetryOf of a job of another node,
	// with its retries. The error is tasks.ErrUnknown if that node has forgotten it.
	State(ctx context.Context, id tasks.ID) (Summary, error)
	// Files copies the files of an ended task or run on any node to this node, and holds them.
	// After an error, it still returns the files that it holds. The error is tasks.ErrUnknown or
	// ErrBadTask if the files are gone.
	Files(ctx context.Context, id tasks.ID) ([]JobFile, error)
	// ScheduleFailed reports a run of a schedule that has ended without success.
	ScheduleFailed(schedule tasks.ID, run Summary, first Failure)
}

// awaitJobs returns when the jobs that the run waits for have ended, or with the reason why the run can never start. It waits for
// all of them at once, because one may end and be removed while another still runs.
func (st *start) awaitJobs(ctx context.Context, jobs []tasks.ID) error {
	st.run.m.mu.Lock()
	if rounds.IsRemake(st.run.Options) && !st.run.hasEndedLocked() {
		st.inheritFilesLocked()
	}

	why := make([]*tasks.Wait, len(jobs))
	st.why = why

	all := st.newAwaitedLocked(len(jobs))

	g, ctx := errgroup.WithContext(ctx)
	watched := idset.Set{}
	for i, id := range jobs {
		if all.met[id] || watched[id] {
			continue
		}

		watched[id] = true
		why[i] = &tasks.Wait{Code: tasks.WaitJobAnswer, Job: id}
		g.Go(func() error { return st.awaitJob(ctx, all, id, &why[i]) })
	}

	st.run.m.mu.Unlock()

	err := g.Wait()

	st.run.m.mu.Lock()
	defer st.run.m.mu.Unlock()

	all.saveLocked()
	return err
}

// awaitJob waits for one job, and gives the run that job's files if it needs them. It keeps *why up
// to date while it waits.
func (st *start) awaitJob(ctx context.Context, all *awaited, id tasks.ID, why **tasks.Wait) error {
	m := st.run.m
	if all.givesFiles[id] {
		ctx = context.WithValue(ctx, consumerKey{}, jobID(st.run.id, st.run.Options))
	}

	// Get the name now, because the summaries of local jobs in the loop below contain only counts.
	name := ""
	if m.conditions.isLocal(id) {
		s, _ := m.conditions.job(ctx, id) // the loop reports errors
		name = s.label()
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	needsProtection := all.givesFiles[id]

	for {
		watched, s, changed, err := m.conditions.watchCondition(ctx, id)
		name = cmp.Or(name, s.label())
		if failure := s.checkSuccess(id); failure != nil && all.mustSucceed[id] {
			return fmt.Errorf("it depends on %w; hint: see why with: scagent status %s", failure, id.Short())
		}

		if err == nil && !s.Open() {
			if err = st.meet(ctx, all, id, watched, why); err == nil {
				return nil
			}
		}

		wait := &tasks.Wait{Code: tasks.WaitJob, Job: id, JobName: name}
		switch {
		case errors.Is(err, tasks.ErrUnknown) || errors.Is(err, tasks.ErrBadTask):
			return fmt.Errorf("it waited for %s: %w", id.Short(), err)
		case err != nil:
			wait.Detail = err.Error()
		}

		m.mu.Lock()
		*why = wait
		m.mu.Unlock()

		if needsProtection && err == nil {
			needsProtection = false
			m.protectTemp(ctx, watched)
		}

		// A job without a channel belongs to another node, and is polled.
		atMost := clockInterval
		if changed == nil {
			atMost = askInterval
		}
		if err := m.sleep(ctx, changed, atMost); err != nil {
			return err
		}
	}
}

// meet records that the job id has ended. If the run uses that job's files, it first takes them
// from watched.
func (st *start) meet(ctx context.Context, all *awaited, id, watched tasks.ID, why **tasks.Wait) error {
	meetLocked := func() {
		*why = nil
		all.meetLocked(id)
	}
	if all.givesFiles[id] {
		return st.takeFiles(ctx, id, watched, meetLocked)
	}

	st.run.m.mu.Lock()
	defer st.run.m.mu.Unlock()

	meetLocked()
	return nil
}

// maxLabelLength limits the length of a job's name or command in a reason for waiting.
const maxLabelLength = 40

// label returns the name of a job, or else its command. It is empty if the summary has neither.
func (s *Summary) label() string {
	return phrase.Shorten(cmp.Or(s.Name, s.Line), maxLabelLength)
}

// awaitsFirstAnswerLocked reports whether r depends on a job whose state it hasn't learned yet.
func (r *Run) awaitsFirstAnswerLocked() bool {
	isUnanswered := func(why *tasks.Wait) bool { return why.Is(tasks.WaitJobAnswer) }
	return r.phase == life.RunPending && r.ended == 0 && slices.ContainsFunc(r.extra.start.why, isUnanswered)
}

// TempHolder is an optional interface for a Jobs. It protects the temporary files that an
// unfinished job leaves on its workers.
type TempHolder interface {
	// HoldTemp holds the temporary files of a job on any node as its tasks end, and releases them
	// when ctx ends.
	HoldTemp(ctx context.Context, id tasks.ID)
}

// protectTemp protects the files of a job that a run waits for, until ctx ends. By then the run holds them itself.
func (m *Master) protectTemp(ctx context.Context, id tasks.ID) {
	if holder, ok := m.cfg.Jobs.(TempHolder); ok {
		m.wg.Go(func() { holder.HoldTemp(ctx, id) })
	}
}
