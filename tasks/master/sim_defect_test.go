package master

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

const (
	idleCheckInterval = 250 * time.Millisecond
	// calm is how long after the last fault every node must be in use again. An unreachable worker is
	// dialled at least every 10 s.
	calm = 15 * time.Second
	// maxIdle is how long a worker may be idle while it could run a task that waits. Each second a master learns
	// what others have on its workers, and a task may first go to another worker that is full.
	maxIdle = 3 * time.Second
)

// pair is a task that waits and a worker.
type pair struct {
	task   tasks.ID
	worker int
}

func (p *plan) defect(worker int) defect {
	if p.defects == nil {
		return healthy
	}
	return p.defects[worker]
}

// calm reports whether there was no fault for a while, apart from permanent defects.
func (w *world) calm() bool {
	now := w.now()
	return !slices.ContainsFunc(w.p.faults, func(f fault) bool { return f.at <= now && now < min(f.at+f.lasts, healed)+calm })
}

// checkIdleWorkers checks that no healthy worker is idle while it could run a task that waits.
func (w *world) checkIdleWorkers() {
	seen := map[pair]time.Duration{}
	defer func() { w.idle = seen }()
	if !w.calm() {
		return
	}
	for i, sw := range w.workers {
		if sw.worker == nil || w.p.defect(i) != healthy && w.p.defect(i) != sluggish {
			continue
		}
		if l := sw.worker.Load(); l.Busy+l.Queued > 0 || l.Draining {
			continue
		}
		for _, s := range w.masters {
			if s.m != nil {
				w.checkIdleWorker(s.m, i, sw, seen)
			}
		}
	}
}

// checkIdleWorker checks one worker and one master. It adds the tasks that the worker could run to seen.
func (w *world) checkIdleWorker(m *Master, i int, sw *simWorker, seen map[pair]time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	to := m.roster.workers[sw.id]
	if to == nil {
		return
	}
	for id, t := range m.tasks {
		waits := t.Queued() || t.Step == schedule.Offered || t.Step == schedule.Accepted // at the master or at another worker
		if !waits || !w.couldRun(t, i, to) {
			continue
		}
		p := pair{id, i}
		since, ok := w.idle[p]
		if !ok {
			since = w.now()
		}
		seen[p] = since
		if idle := w.now() - since; idle > maxIdle {
			w.wrong("task %s waits, and worker %s has had nothing to do for %v", id, sw.name, idle)
			seen[p] = w.now()
		}
	}
}

// couldRun reports whether a worker could run t, as far as the world knows. It need not get tasks that failed
// there, or whose program is limited there.
func (w *world) couldRun(t *task, i int, to *worker) bool {
	for _, why := range []schedule.Aversion{schedule.Failed, schedule.Unable, schedule.Refused} {
		if slices.Contains(t.Avoided(why), to.ID) {
			return false
		}
	}
	return t.Group.Options.Slots <= w.p.slots[i] && (t.Bound == nil || t.Bound == &to.Worker) && !slices.Contains(w.exceptOf(t), to.Info.Name) && !t.run.m.sched.Avoids(&t.Task, &to.Worker)
}

// exceptOf returns the workers that t excludes.
func (w *world) exceptOf(t *task) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, a := range w.runs {
		if a != nil && slices.Contains(a.ids, t.ID) {
			return w.p.tasks[i].sub.Target.Except
		}
	}
	return nil
}

// checkDefect checks that no task failed because the disk of one worker was full while another could run it.
func (w *world) checkDefect(i int, r *tasks.Result) {
	sub := &w.p.tasks[i].sub
	if !r.State.Final() || r.Text != diskIsFull || len(w.p.faults) > 0 || !sub.Target.One() ||
		slices.ContainsFunc(w.p.cancels, func(c cancelPlan) bool { return c.of == i }) {
		return
	}
	for j, sw := range w.workers {
		n := w.p.rejectEvery[j]
		if w.p.defect(j) != fullDisk && w.p.defect(j) != failsFast && w.p.slots[j] >= sub.Options.Slots && !slices.Contains(sub.Target.Except, sw.name) &&
			(n == 0 || number(sub.Task.Argv[1])%n != 0) {
			w.wrong("task %s has ended on %s, whose disk is full, and %s could have run it", r.ID, r.Worker, sw.name)
			return
		}
	}
}
