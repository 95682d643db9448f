package schedule

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/tasks"
)

// This file has a circuit breaker for each program and worker (M. Nygard, "Release It!", 2007, 5.2). If tasks with the
// same program fail on one worker and succeed on others, this worker is limited: it gets only one of these tasks at a
// time, and after each failure none for a while, with longer and longer pauses. The first success ends the limit. If a
// program fails on all workers, the program is the cause, and no worker is limited.

const (
	// minStreak is how many tasks of a program must fail in a row on a worker before it is limited.
	minStreak = 4
	// maxChance is the highest probability with which a worker as good as the others would have so many failures in a
	// row. If the probability is higher, the worker is not limited.
	maxChance = 0.001
	// maxOutcomes is the number of outcomes on a worker at which the counts are halved, so that older outcomes count
	// less.
	maxOutcomes = 100
	// breakerExpiry is how long a program without new outcomes is remembered.
	breakerExpiry = 10 * time.Minute
)

// failurePauses are the pauses of a limited worker that keeps failing.
var failurePauses = backoff.Pauses{First: 5 * time.Second, Max: 5 * time.Minute}

// breaker is the circuit breaker for one program. It records the program's recent outcomes on each
// worker, starting at its first failure.
type breaker struct {
	program string
	workers map[*Worker]*outcomes
	failing int       // how many workers have a streak of at least minStreak
	limited int       // how many workers get fewer tasks of the program
	last    time.Time // when the newest outcome came
	cause   string    // why the newest failure happened
}

// outcomes counts how attempts of the program ended on one worker.
type outcomes struct {
	done, failed int
	streak       int              // failures since the last success
	failedAt     [minStreak]Stamp // times of the last failures
	limited      bool             // the worker gets at most one task at a time
	pause        time.Duration    // length of the last pause; 0: there was none
	pausedUntil  time.Time        // end of the last pause
}

// limitOf returns the breaker of t's program if it limits any worker, and nil otherwise.
func (s *Scheduler) limitOf(t *Task) *breaker {
	if len(s.breakers) == 0 || t.Program == nil {
		return nil
	}
	if b := s.breakers[*t.Program]; b != nil && b.limited > 0 {
		return b
	}
	return nil
}

// limits reports whether w is limited. A nil breaker limits no worker.
func (b *breaker) limits(w *Worker) bool {
	return b != nil && b.workers[w] != nil && b.workers[w].limited
}

// allows reports whether w, which is limited, can get a task of the program now.
func (b *breaker) allows(w *Worker, now time.Time) bool {
	return !now.Before(b.workers[w].pausedUntil) && len(b.tasksOn(w)) == 0
}

// tasksOn returns the tasks on w that run the program.
func (b *breaker) tasksOn(w *Worker) (ts []*Task) {
	for t := range w.Tasks() {
		if t.Step != Ending && b.covers(t) {
			ts = append(ts, t)
		}
	}
	return ts
}

// covers reports whether t runs the program.
func (b *breaker) covers(t *Task) bool { return t.Program != nil && *t.Program == b.program }

// Count updates the circuit breaker of t's program with the outcome of t's attempt. Call it before
// releasing t from its worker.
func (s *Scheduler) Count(t *Task, o *tasks.Outcome, now time.Time) {
	w := t.Worker
	if t.Program == nil || w == nil {
		return
	}

	// An internal error without a fault may come from the master's node.
	unclear := o.Code == tasks.Internal && o.Fault == tasks.FaultUnknown
	if o.Code == tasks.Cancelled || unclear {
		return
	}

	ok := o.Code == tasks.OK
	b := s.breakers[*t.Program]
	if b == nil {
		if ok {
			return
		}
		b = &breaker{program: *t.Program, workers: map[*Worker]*outcomes{}}
		s.breakers[b.program] = b
	}
	b.last = now

	r := b.workers[w]
	if r == nil {
		r = &outcomes{}
		b.workers[w] = r
	}
	if r.done+r.failed >= maxOutcomes {
		r.done /= 2
		r.failed /= 2
	}

	if ok {
		if r.streak >= minStreak {
			b.failing--
		}
		r.done++
		r.streak = 0
		s.lift(b, w)
		if b.failing > b.limited { // a success elsewhere shows that the failing worker is at fault, not the program
			s.compare(b, t)
		}
		return
	}

	b.cause = causeOf(o)
	s.countFailure(b, r, t)
}

func (s *Scheduler) countFailure(b *breaker, r *outcomes, t *Task) {
	if r.limited && !b.last.Before(r.pausedUntil) {
		r.pause = failurePauses.Next(r.pause)
		r.pausedUntil = b.last.Add(r.pause)
		s.act(Action{Kind: Wait, Worker: t.Worker, For: r.pause})
	}

	r.failed++
	r.failedAt[r.streak%minStreak] = StampOf(b.last)
	r.streak++
	if r.streak == minStreak {
		b.failing++
	}

	// The comparison may check all attempts, so it runs only at powers of two.
	isPowerOfTwo := r.streak&(r.streak-1) == 0
	if r.streak >= minStreak && isPowerOfTwo {
		s.compare(b, t)
	}
}

// compare limits the workers on which the program fails significantly more often than elsewhere. t
// is the task that ended last.
func (s *Scheduler) compare(b *breaker, t *Task) {
	done, failed := 0, 0 // done counts only workers with a streak below minStreak
	for _, r := range b.workers {
		failed += r.failed
		if r.streak < minStreak {
			done += r.done
		}
	}

	for w, r := range b.workers {
		if r.streak < minStreak {
			continue
		}

		done := done
		if done == 0 {
			done = s.survivors(b, w)
		}

		// share estimates how often the program fails on the other workers.
		share := (float64(failed-r.failed) + 0.5) / float64(done+failed-r.failed+1)
		if done == 0 || math.Pow(share, float64(r.streak)) > maxChance {
			s.lift(b, w)
		} else if !r.limited {
			s.limit(b, w, t)
		}
	}
}

// survivors counts the program's tasks that are still running on other workers, and started before
// the last minStreak failures on w. They are treated as successes when tasks take so long that none
// has ended yet.
func (s *Scheduler) survivors(b *breaker, w *Worker) int {
	since := slices.Min(b.workers[w].failedAt[:])
	n := 0
	for _, o := range s.workers {
		if o == nil || o == w {
			continue
		}
		for _, t := range b.tasksOn(o) {
			if t.Step == Started && t.StartedAt <= since {
				n++
			}
		}
	}
	return n
}

// limit restricts w to one task of the program at a time, and recalls the program's tasks that are
// waiting there. t is the task that ended last.
func (s *Scheduler) limit(b *breaker, w *Worker, t *Task) {
	r := b.workers[w]
	r.limited = true
	r.pause = 0
	b.limited++

	text := fmt.Sprintf("%s: %d of %d tasks failed (%q: %s), so it now gets one at a time", w.Info.Name, r.failed, r.failed+r.done, b.program, b.cause)
	a := Action{
		Kind:    Limit,
		Worker:  w,
		Program: b.program,
		Text:    text,
		Tasks:   []*Task{t},
	}

	seen := map[*Group]bool{t.Group: true}
	for _, c := range s.classes {
		for t := range c.queue.each() {
			if b.covers(t) && !seen[t.Group] {
				seen[t.Group] = true
				a.Tasks = append(a.Tasks, t)
			}
			if !c.key.group.IsZero() { // all are of the same run
				break
			}
		}
	}

	s.act(a)
	s.recall(w, slices.DeleteFunc(b.tasksOn(w), func(t *Task) bool { return !t.waits() }))
}

// lift lets w get any number of the program's tasks again.
func (s *Scheduler) lift(b *breaker, w *Worker) {
	if r := b.workers[w]; r.limited {
		r.limited = false
		r.pausedUntil = time.Time{}
		b.limited--
		s.act(Action{Kind: Lift, Worker: w, Program: b.program})
		s.Wake(w)
	}
}

// forgetFailures forgets the outcomes on w, which was restarted or removed.
func (s *Scheduler) forgetFailures(w *Worker) {
	for _, b := range s.breakers {
		if r := b.workers[w]; r != nil {
			if r.streak >= minStreak {
				b.failing--
			}
			s.lift(b, w)
			delete(b.workers, w)
		}
	}
}

// Expire forgets programs without recent outcomes, and ends the wait of runs for which only barred workers are left.
func (s *Scheduler) Expire(now time.Time) {
	if len(s.bars) > 0 {
		s.wakeClasses()
	}

	for name, b := range s.breakers {
		if now.Sub(b.last) > breakerExpiry {
			for w := range b.workers {
				s.lift(b, w)
			}
			delete(s.breakers, name)
		}
	}
}

// causeOf returns in a few words why an attempt failed.
func causeOf(o *tasks.Outcome) string {
	switch o.Code {
	case tasks.NotFound:
		return "not found"
	case tasks.NotExecutable:
		return "not executable"
	case tasks.Exit:
		return fmt.Sprintf("exit %d", o.Exit)
	case tasks.Signalled:
		return o.Signal
	case tasks.Timeout:
		return "timeout"
	}

	if o.Text == "" {
		return o.Code.String()
	}
	return strings.ToValidUTF8(o.Text[:min(len(o.Text), 120)], "")
}
