package master

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/tree"
	"github.com/scagent/scagent/tasks/wire"
)

// Jobs is what a master needs from its agent for jobs that depend on others.
type Jobs interface {
	// Counts returns the state of a task or run of another node. The error is tasks.ErrUnknown if that node has forgotten it.
	Counts(ctx context.Context, id tasks.ID) (c Counts, open bool, err error)
	// Files copies the files of an ended task or run of any node to this one, and holds them. The error is
	// tasks.ErrUnknown or ErrBadTask if they are gone.
	Files(ctx context.Context, id tasks.ID) ([]tasks.Input, error)
	// ScheduleFailed reports a run of a schedule that has ended without success.
	ScheduleFailed(schedule tasks.ID, run Summary)
}

const (
	// askInterval is the time between two questions about a job of another node.
	askInterval = 2 * time.Second
	// maxJobFiles bounds the files of a job that another takes. The record of that run lists them.
	maxJobFiles = 100_000
)

// jobFiles has the files of an earlier job, in the order of their names.
type jobFiles struct {
	Job   tasks.ID
	Files []tasks.Input
}

func eachJobFile(jobs []jobFiles, do func(*tasks.Content)) {
	for _, j := range jobs {
		for _, c := range contents(&tasks.Task{Inputs: j.Files}) {
			do(c)
		}
	}
}

// checkJobs returns an error if a job that a submission names was removed. Its owner may be away.
func (m *Master) checkJobs(ctx context.Context, when *tasks.Start) error {
	all := slices.Concat(when.After, when.AfterAny)
	for _, id := range when.Files {
		if !slices.Contains(all, id) {
			return fmt.Errorf("%w: a task takes files of %s, but the job does not wait for it; add it to after", tasks.ErrBadOptions, id)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, askInterval)
	defer cancel()
	for _, id := range all {
		if _, _, err := m.countsOf(ctx, id); errors.Is(err, tasks.ErrUnknown) {
			return fmt.Errorf("%w: the job waits for %s, which its agent does not know, or has removed; see: scagent tasks", tasks.ErrBadOptions, id)
		}
	}
	return nil
}

// checkJobInputs returns an error if t, which may be nil, takes files that its run does not get.
func checkJobInputs(when *tasks.Start, t *tasks.Task) error {
	if t != nil && slices.ContainsFunc(t.JobInputs, func(in tasks.JobInput) bool { return when == nil || !slices.Contains(when.Files, in.Job) }) {
		return fmt.Errorf("%w: job_inputs names a job that is not in after, or for a batch not in files_of", tasks.ErrBadTask)
	}
	return nil
}

// countsOf returns the state of a task or run of any node.
func (m *Master) countsOf(ctx context.Context, id tasks.ID) (c Counts, open bool, err error) {
	if !strings.HasPrefix(m.cfg.Node, id.Owner()) && m.cfg.Jobs != nil {
		return m.cfg.Jobs.Counts(ctx, id)
	}
	r, only, err := m.runOf(id)
	if only != nil {
		*c.of(only.State)++
		return c, !only.State.Final(), nil
	}
	if err != nil {
		return c, false, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return r.countsLocked(), !r.sealed || r.ended < r.count, nil
}

// watchLocked returns a function that waits until the state of a job may differ from that at the call of watchLocked. That
// function releases the lock meanwhile.
func (m *Master) watchLocked(id tasks.ID) func(context.Context) error {
	r := m.run(id)
	if t := m.tasks[id]; t != nil {
		r = t.run
	}
	if r == nil || !r.sealed || r.ended == r.count {
		return func(ctx context.Context) error { return m.waitLocked(ctx, &bell{}, askInterval) }
	}
	ended := r.ended
	return func(ctx context.Context) error {
		if r.ended != ended {
			return ctx.Err()
		}
		return m.waitLocked(ctx, &r.taskEnded, clockInterval)
	}
}

// awaitJobsLocked returns when the jobs that r waits for have ended, or with the reason why r can never start. It checks
// all of them in each round, because one may end and be removed while another still runs. It releases the lock while it waits.
func (r *Run) awaitJobsLocked(ctx context.Context, when *tasks.Start) error {
	st := r.extra.start
	for {
		var wait func(context.Context) error
		met := len(st.Met)
		for _, id := range slices.Concat(when.After, when.AfterAny) {
			if slices.Contains(st.Met, id) {
				continue
			}
			changed := r.m.watchLocked(id)
			why, never := r.checkJobLocked(ctx, id, when)
			switch {
			case never != nil:
				return never
			case why == "":
				st.Met = append(st.Met, id)
			case wait == nil:
				wait, st.why = changed, func() string { return why }
			}
		}
		if len(st.Met) > met {
			r.saveStartLocked()
		}
		if wait == nil {
			return nil
		}
		if err := wait(ctx); err != nil {
			return err
		}
	}
}

// checkJobLocked returns why r still waits for a job, or why it can never start. If the job has ended, r gets its files.
// It releases the lock meanwhile.
func (r *Run) checkJobLocked(ctx context.Context, id tasks.ID, when *tasks.Start) (waits string, never error) {
	r.m.mu.Unlock()
	c, open, err := r.m.countsOf(ctx, id)
	r.m.mu.Lock()
	if bad := c.Failed + c.Cancelled + c.Lost; bad > 0 && slices.Contains(when.After, id) {
		return "", fmt.Errorf("it waited for %s, of which %d %s did not end with 0", id.Short(), bad, tasks.Plural(bad, "task", "tasks"))
	}
	if err == nil && !open && slices.Contains(when.Files, id) {
		err = r.takeFilesLocked(ctx, id)
	}
	switch {
	case errors.Is(err, tasks.ErrUnknown) || errors.Is(err, tasks.ErrBadTask):
		return "", fmt.Errorf("it waited for %s: %w", id.Short(), err)
	case err != nil:
		return fmt.Sprintf("it waits for %s: %v", id.Short(), err), nil
	case open:
		return "it waits for " + id.Short(), nil
	}
	return "", ctx.Err()
}

// takeFilesLocked gets the files of an ended job for r. It releases the lock meanwhile.
func (r *Run) takeFilesLocked(ctx context.Context, id tasks.ID) error {
	m := r.m
	m.mu.Unlock()
	files, err := m.cfg.Jobs.Files(ctx, id)
	slices.SortFunc(files, func(a, b tasks.Input) int { return strings.Compare(a.Name, b.Name) })
	if len(files) > maxJobFiles {
		err = fmt.Errorf("%w: it has made %d files, and another job takes at most %d", tasks.ErrBadTask, len(files), maxJobFiles)
	}
	if err == nil && r.durable {
		err = m.syncAll(contents(&tasks.Task{Inputs: files}))
	}
	m.mu.Lock()
	taken := []jobFiles{{id, files}}
	if err = cmp.Or(err, ctx.Err()); err != nil {
		eachJobFile(taken, m.cfg.Release)
		return err
	}
	r.extra.start.Files = append(r.extra.start.Files, taken...)
	return nil
}

// offeredSpec returns the spec of t for its worker: with the files of earlier jobs as inputs.
func (t *task) offeredSpec() ([]byte, error) {
	rec := t.run.startRecord()
	if rec == nil || len(rec.Files) == 0 {
		return t.Spec, nil
	}
	what, err := wire.DecodeTask(t.Spec)
	taken := map[string]bool{}
	for _, in := range what.JobInputs {
		files := rec.Files[slices.IndexFunc(rec.Files, func(j jobFiles) bool { return j.Job == in.Job })].matching(in.Pattern)
		if len(files) == 0 {
			return nil, fmt.Errorf("%s has made no file that matches %q", in.Job.Short(), in.Pattern)
		}
		for _, f := range files {
			if !taken[f.Name] {
				what.Inputs, taken[f.Name] = append(what.Inputs, f), true
			}
		}
	}
	what.JobInputs = nil
	if err := cmp.Or(err, what.Validate()); err != nil {
		return nil, err
	}
	return specOf(&what)
}

// matching returns the files that match a pattern, or are below a directory that does.
func (j *jobFiles) matching(pattern string) (files []tasks.Input) {
	prefix := path.Clean(pattern)
	if i := strings.IndexAny(prefix, `*?[\`); i >= 0 {
		prefix = prefix[:i]
	}
	first, _ := slices.BinarySearchFunc(j.Files, prefix, func(f tasks.Input, name string) int { return strings.Compare(f.Name, name) })
	for _, f := range j.Files[first:] {
		if !strings.HasPrefix(f.Name, prefix) {
			break
		}
		if tree.Matches(pattern, f.Name) {
			files = append(files, f)
		}
	}
	return files
}
