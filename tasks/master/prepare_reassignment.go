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

// A task that is still being prepared moves to an idle worker if it could start sooner there. The
// master only requests the move, because only the worker knows whether the program has started. The
// next attempt waits for the worker's result, so a move never runs a program twice.

// speedLifetime is how long a measurement of a worker's download speed stays valid.
const speedLifetime = 10 * time.Minute

// reception describes how quickly a worker could receive a task that is moved to it.
type reception struct {
	bytesPerSecond int64
	measured       time.Time
	incoming       int // number of attempts that were asked to move to this worker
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

// requestMovesLocked asks workers to give up the tasks of r that idle workers could start sooner,
// oldest preparation first. Each call decides afresh, because a worker ignores a request that
// arrives between two inputs.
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

// takersLocked returns the reachable idle workers to which a task of class c could move.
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

// mayMove reports whether a, which is being prepared, could move: its worker can give it up, and
// another worker may start the task at once.
func (a *attempt) mayMove() bool {
	t := a.t
	if !a.preparation().Movable || a.worker().link == nil {
		return false
	}

	isOnlyAttempt := !a.hasRivals() && !t.hasEntry()
	mayStartElsewhere := t.Bound == nil && t.Stop == 0 && !t.run.onHoldLocked()
	return isOnlyAttempt && mayStartElsewhere
}

// setTaker records that the attempt is moving to w, so that other moves don't count on the same
// free slots. nil cancels that reservation.
func (p *preparation) setTaker(w *worker) {
	if p.taker != nil {
		p.taker.reception.incoming--
	}
	if w != nil {
		w.reception.incoming++
	}
	p.taker = w
}

// handleMove handles the outcome of an attempt that its worker gave up on request. It closes the
// attempt without counting it, assigns the task to the new worker, and returns true.
//
// It returns false for other outcomes, and if no new worker is reserved, as after a restart. The
// caller then treats a given-up attempt like the outcome from a busy worker.
func (a *attempt) handleMove(o *tasks.Outcome) (moved bool) {
	if !o.Cause.Is(tasks.CauseMoved) {
		return false
	}

	t, p := a.t, a.preparation()
	t.allocExtra().earlyMoves++
	if p == nil || p.taker == nil || !a.mayMove() {
		return false
	}

	// Record the speed, since the task may move back if the new worker turns out to be slower.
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
