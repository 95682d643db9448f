package master

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// A task moves during its preparation if an idle worker could start it sooner. The master only asks for that. The worker
// knows whether the program has started, and the next attempt waits for its result. So a move never runs a program twice.

// speedLifetime is how long the speed of a worker counts as known.
const speedLifetime = 10 * time.Minute

// reception is what decides about moves to a worker.
type reception struct {
	bytesPerSecond int64
	measured       time.Time
	incoming       int // preparations whose taker it is
}

// Speed notes how fast a worker receives inputs.
func (m *Master) Speed(l *wire.Link, bytesPerSecond int64) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if w := m.roster.workers[l.Peer().Node]; w != nil {
		w.noteSpeed(bytesPerSecond)
	}
}

func (w *worker) noteSpeed(bytesPerSecond int64) {
	w.reception.bytesPerSecond = max(1, bytesPerSecond)
	w.reception.measured = time.Now()
}

// speed returns how many bytes w receives in a second, or 0 if that is not known.
func (w *worker) speed() int64 {
	switch {
	case time.Since(w.reception.measured) < speedLifetime:
		return w.reception.bytesPerSecond
	case w.ID == w.m.cfg.Node: // it shares the files of the master
		return math.MaxInt64
	}
	return 0
}

// requestMovesLocked asks for the tasks of r that idle workers could start sooner, the oldest preparation first. A worker
// ignores a request between two inputs, so each call decides again.
func (r *Run) requestMovesLocked() {
	preparing := slices.SortedFunc(maps.Keys(r.extra.environment.preparing), comparePreparations)
	for _, a := range preparing {
		a.preparation().setTaker(nil)
	}

	takers := map[*schedule.Class][]schedule.Taker{}
	for _, a := range preparing {
		p := a.describePreparation()
		if !p.IsDue() || !a.mayMove() {
			continue
		}

		class := a.t.Class
		if _, known := takers[class]; !known {
			takers[class] = r.takersLocked(class)
		}

		if taker := r.m.sched.Sooner(&p, takers[class], time.Now()); taker != nil {
			taker.Incoming++
			a.preparation().setTaker(ownerOf(taker.Worker))
			a.worker().link.SendMove(a.key())
		}
	}
}

// takersLocked returns the reachable workers that have room for a task of r.
func (r *Run) takersLocked(c *schedule.Class) (takers []schedule.Taker) {
	for _, idle := range r.m.sched.IdleWorkers(c) {
		if w := ownerOf(idle); w.answers() || w.isUntried() {
			takers = append(takers, schedule.Taker{
				Worker:         idle,
				Incoming:       w.reception.incoming,
				BytesPerSecond: w.speed(),
				SetupTime:      r.extra.environment.setupTimes[w.ID],
			})
		}
	}
	return takers
}

// describePreparation describes the preparation of a, which has one, to the scheduler.
func (a *attempt) describePreparation() schedule.Preparation {
	p := a.preparation()
	return schedule.Preparation{
		Task:       &a.t.Task,
		Worker:     a.seat.Worker,
		Moves:      int(a.t.allocExtra().earlyMoves),
		Age:        time.Since(p.since),
		InputBytes: p.TotalBytes,
		Left:       p.Left,
	}
}

// mayMove reports whether the worker can give up a, which it prepares, and another one may get the task at once.
func (a *attempt) mayMove() bool {
	t := a.t
	if !a.preparation().Movable || a.worker().link == nil {
		return false
	}

	isOnlyAttempt := !a.hasRivals() && !t.hasEntry()
	mayStartElsewhere := t.Bound == nil && t.Stop == 0 && !t.run.onHoldLocked()
	return isOnlyAttempt && mayStartElsewhere
}

// setTaker reserves room on w against other moves. nil ends the reservation.
func (p *preparation) setTaker(w *worker) {
	if p.taker != nil {
		p.taker.reception.incoming--
	}
	if w != nil {
		w.reception.incoming++
	}
	p.taker = w
}

// handleMove closes an attempt that its worker has given up on request, and that does not count. It reports whether it
// has done so. If the task has no taker, as after a restart, the caller handles o as the outcome of a busy worker.
func (a *attempt) handleMove(o *tasks.Outcome) (moved bool) {
	if !o.Cause.Is(tasks.CauseMoved) {
		return false
	}

	t, p := a.t, a.preparation()
	t.allocExtra().earlyMoves++
	if p == nil || p.taker == nil || !a.mayMove() {
		return false
	}

	// The task may return if the taker turns out to be slower.
	m, from, to := t.run.m, a.worker(), p.taker
	if p.TotalBytes > 0 {
		from.noteSpeed(int64(float64(p.ArrivedBytes) / max(1, time.Since(p.since).Seconds())))
	}
	m.cfg.log().Info("tasks: attempt moved, because another worker can start it sooner",
		"task", t.ID, "attempt", a.number, "worker", from.Info.Name, "to", to.Info.Name, "phase", p.Phase)

	a.finish(life.Verdict{Reason: life.Moved, Outcome: o, Uncounted: true, Next: life.Stay})

	t.enqueue(true)
	if t.phase != life.Queued {
		return true
	}

	isTaker := func(w *schedule.Worker) bool { return w == &to.Worker }
	if assigned := m.sched.AssignIdle(&t.Task, isTaker); !assigned {
		t.requeue()
	}
	return true
}
