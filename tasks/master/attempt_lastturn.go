package master

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
)

// A Go function runs inside its worker's process. If it crashes the process, for example by
// exhausting its memory, all other functions there are lost too. They would all restart together
// and crash together, until none had an attempt left. So tasks that were lost twice take turns for
// their last attempt, and only the culprit fails.

// maxTurnWait is how long a task waits for the last attempts of others before it starts anyway.
const maxTurnWait = time.Minute

// lastTurns is the blocker for tasks that were lost on the same worker, and are waiting to make
// their last attempt one at a time.
type lastTurns struct {
	m       *Master
	worker  string // the worker's id, which is the key in Master.lastTurns
	holder  *task  // the task whose turn it is; briefly nil between turns
	waiting []*task
}

// lastTurn is a task's own state in the queue for last attempts (lastTurns).
type lastTurn struct {
	held     *lastTurns // nil unless it is this task's turn
	deadline time.Time  // when it stops waiting for its turn; zero until it has to wait
}

// lostTwiceOn returns the worker that last lost t, if the next attempt of t must take its turn. Otherwise it
// returns "". Open attempts count as lost, because t gets a further one only if their workers are silent.
func (t *task) lostTwiceOn() (worker string) {
	losses := int(t.starts) - int(t.retries) // an orderly stop of a worker isn't counted as a start
	if losses < life.MaxDeaths-1 || !t.run.resumes || !t.Class.SharesProcess() {
		return ""
	}

	var newest uint32
	for _, p := range t.allocExtra().past {
		if p.Code == tasks.Lost && p.N > newest {
			newest, worker = p.N, p.Worker
		}
	}
	for a := range t.attempts {
		if a.number > newest {
			newest, worker = a.number, a.worker().ID
		}
	}
	return worker
}

// takeLastTurn is called before t gets an attempt. If t must wait its turn to make a last attempt
// alone, it returns the blocker to wait for. Otherwise it returns nil.
func (t *task) takeLastTurn() *lastTurns {
	worker := t.lostTwiceOn()
	if worker == "" {
		return nil
	}

	m, own := t.run.m, &t.allocExtra().lastTurn
	if own.held != nil {
		return nil
	}

	turns := m.lastTurns[worker]
	if turns == nil {
		turns = &lastTurns{m: m, worker: worker}
		if m.lastTurns == nil {
			m.lastTurns = map[string]*lastTurns{}
		}
		m.lastTurns[worker] = turns
	}
	if turns.holder == nil {
		turns.give(t)
		return nil
	}

	if own.deadline.IsZero() {
		own.deadline = time.Now().Add(maxTurnWait)
		m.cfg.log().Info("tasks: task was lost twice together with others, so it waits to make its last attempt alone",
			"task", t.ID, "behind", turns.holder.ID)
	}
	if !time.Now().Before(own.deadline) {
		return nil
	}
	return turns
}

func (l *lastTurns) give(t *task) {
	l.holder = t
	t.extra.lastTurn.held = l
}

// endLastTurn passes the turn on to the next waiting task, if it is currently t's turn.
func (t *task) endLastTurn() {
	if t.extra == nil || t.extra.lastTurn.held == nil {
		return
	}

	l := t.extra.lastTurn.held
	t.extra.lastTurn.held = nil
	l.holder = nil
	l.m.after(0, l.advance) // deferred, because task.move is still updating t
}

func (l *lastTurns) advance() {
	switch {
	case l.holder != nil:
	case len(l.waiting) > 0:
		next := l.waiting[0]
		l.give(next)
		next.requeue()
	case l.m.lastTurns[l.worker] == l:
		delete(l.m.lastTurns, l.worker)
	}
}

func (l *lastTurns) add(t *task) {
	l.waiting = append(l.waiting, t)
	l.m.after(time.Until(t.extra.lastTurn.deadline), func() {
		if slices.Contains(l.waiting, t) {
			t.requeue()
		}
	})
}

func (l *lastTurns) remove(t *task) {
	l.waiting = slices.DeleteFunc(l.waiting, func(other *task) bool { return other == t })
}

func (l *lastTurns) reason(t *task) *tasks.Wait {
	return &tasks.Wait{Code: tasks.WaitRetryDelay, At: t.extra.lastTurn.deadline}
}
