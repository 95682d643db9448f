//go:build integration

package night

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	// stopTime is how long an attempt may run after the end of its task, once its worker and the agents of its job are
	// connected. It covers the pause between two dials of a worker.
	stopTime = time.Minute
	// settledAge is the age from which no outage of a calm night gives an attempt a rival. Outages of several hosts can
	// follow each other, so it has a margin beyond four times the longest one.
	settledAge = 10 * longestShortOutage
	// copyTime is the time that a checkpoint may take beyond its interval: the program saves after each step.
	copyTime = step
)

// judge checks a night that has ended, and returns its figures.
func (w *world) judge() (sum figures) {
	sum.nights = 1
	for _, j := range w.jobs {
		sum.jobs++
		if j.cancelAt == 0 && j.last.status != 0 {
			sum.lostJobs++
			w.t.Errorf("job %s has failed: %+v", j.name, j.last)
		}

		for _, t := range j.tasks {
			w.checkResult(t)
			w.checkAttemptsStop(t)
			w.checkSettledAttemptsRunAlone(t)
			sum.add(w.checkDeaths(t))
			sum.add(t.work())
		}
	}
	return sum
}

// checkResult checks the file of a task, and the output that its user has followed.
func (w *world) checkResult(t *task) {
	j := t.job
	if j.cancelAt != 0 || j.last.status != 0 {
		return
	}

	got, err := os.ReadFile(filepath.Join(j.outDir(), t.resultFile()))
	if !bytes.Equal(got, t.result(w.input)) {
		w.t.Errorf("the file of task %s has %d wrong bytes; error: %v; the last command: %+v", t.name, len(got), err, j.last)
	}

	// An attempt that continues from a checkpoint prints only the rest.
	if !j.detached && !j.checkpoint && linesOf(j.last.stdout, t.name) != t.output() {
		w.t.Errorf("the output of task %s is not that of one attempt:\n%s%s", t.name, linesOf(j.last.stdout, t.name), j.last.stderr)
	}
}

func linesOf(output, task string) string {
	var b strings.Builder
	for line := range strings.Lines(output) {
		if strings.HasPrefix(line, task+" ") {
			b.WriteString(line)
		}
	}
	return b.String()
}

// checkAttemptsStop checks that no attempt outlives its task on a worker that answers.
func (w *world) checkAttemptsStop(t *task) {
	ended := w.endOf(t)
	if ended == 0 {
		return
	}

	for _, p := range t.programs {
		due := w.afterQuiet(p.host.number, max(ended, p.began))
		if p.ended == 0 || p.ended > due {
			w.t.Errorf("%v, but its task had ended by %v", p, ended)
		}
	}
}

// endOf returns a time at which the master has ended t, or 0 if that is not known.
func (w *world) endOf(t *task) time.Duration {
	ended := t.job.cancelledAt
	for _, p := range t.programs {
		if !p.succeeded {
			continue
		}
		if arrived := w.afterQuiet(p.host.number, p.ended); ended == 0 || arrived < ended {
			ended = arrived
		}
	}
	return ended
}

// afterQuiet returns the end of the first undisturbed stopTime of a worker, from a time on.
func (w *world) afterQuiet(worker int, from time.Duration) time.Duration {
	for !w.plan.isUndisturbed(worker, from, from+stopTime) {
		from += time.Second
	}
	return from + stopTime
}

// checkSettledAttemptsRunAlone checks that a short outage starts nothing beside an attempt that has run for long.
func (w *world) checkSettledAttemptsRunAlone(t *task) {
	if !w.plan.calm {
		return
	}

	for _, p := range t.programs {
		if first := t.programs[0]; p.began-first.began > settledAge {
			w.t.Errorf("%v, although %v", p, first)
		}
	}
}

// checkDeaths checks how much progress a task with a checkpoint loses when its only attempt dies or is stopped. It
// omits cases in which another fault may have kept the copy from its place.
func (w *world) checkDeaths(t *task) (sum figures) {
	if !t.job.checkpoint {
		return sum
	}

	for i := 1; i < len(t.programs); i++ {
		old, next := t.programs[i-1], t.programs[i]
		f, _ := w.plan.faultAt(old.host.number, old.ended)
		if old.ended > next.began || f.from != old.ended || !w.wasSavable(old) {
			continue
		}

		if w.hasRivalThatSlept(old) {
			continue
		}

		cost := max(0, old.progress-next.resumed)
		allowed := time.Duration(0)
		if old.died {
			allowed = checkpointEvery + copyTime
			sum.add(figures{deaths: 1, worstDeath: cost})
		} else {
			sum.add(figures{moves: 1, worstMove: cost})
		}

		if cost > allowed {
			w.t.Errorf("%v; the next one began at the progress %v", old, next.resumed)
		}
	}
	return sum
}

// hasRivalThatSlept reports whether another attempt ran beside p on a host that slept. The clock of a simulated agent
// goes on during a sleep, so the copies of that attempt claim more running time than they have, and may win.
func (w *world) hasRivalThatSlept(p *program) bool {
	return slices.ContainsFunc(p.task.programs, func(rival *program) bool {
		ranBeside := rival != p && rival.began < p.ended && p.began < rival.ended
		return ranBeside && w.plan.awake(rival.host.number, rival.began, rival.ended) < rival.ended-rival.began
	})
}

// wasSavable reports whether only the fault that ended p disturbed its last copies.
func (w *world) wasSavable(p *program) bool {
	before := w.plan.isUndisturbed(p.host.number, p.ended-checkpointEvery-2*copyTime, p.ended)
	return before && (p.died || w.plan.isUndisturbed(submitter, p.ended, p.ended+stopTime))
}

// work returns the running time of t's programs, and how much of it was wasted. A cancelled job does not count.
func (t *task) work() (sum figures) {
	if t.job.cancelAt != 0 {
		return sum
	}

	var needed time.Duration
	for _, p := range t.programs {
		sum.attempts++
		sum.ran += p.progress - p.resumed
		if p.succeeded {
			needed = t.length
		}
	}
	sum.tasks = 1
	sum.wasted = sum.ran - needed
	return sum
}
