//go:build linux

package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/test/chaos/nemesis"
	"github.com/scagent/scagent/test/chaos/steps"
)

// This file judges long tasks by their own record of steps, and by the times of the faults. It repeats the numbers of
// docs/reference/guarantees.md, so that it does not depend on the code that it checks.

const (
	lease = 3 * time.Second
	// redialTime is how much longer than an outage a master may hear nothing: its dial began during the outage.
	redialTime = 4 * time.Second
	// stopTime is how long an attempt may take steps after its task has ended.
	stopTime = 10 * time.Second
	// returnTime is how long a worker may need after an outage to learn that an attempt is no longer wanted.
	returnTime = 30 * time.Second
)

// patience returns the silence after which an attempt of an age gets a further one.
func patience(age time.Duration) time.Duration { return min(max(lease, age/4), 5*time.Minute) }

// period is the time of a fault. Its end is zero while it lasts.
type period struct {
	kind     nemesis.Kind
	node     string
	from, to time.Time
}

func (p period) isOutage() bool { return p.kind != nemesis.TakeBack }

// timeline has the outages and the take-backs of a run, in the order of their starts.
type timeline []period

// endsOf has the kinds that end the faults of a timeline.
var endsOf = map[nemesis.Kind]nemesis.Kind{nemesis.Offline: nemesis.Online, nemesis.Sleep: nemesis.Wake, nemesis.TakeBack: nemesis.Lend}

// begin adds a period if f starts a fault.
func (tl *timeline) begin(f nemesis.Fault, now time.Time) {
	if _, starts := endsOf[f.Kind]; starts {
		*tl = append(*tl, period{kind: f.Kind, node: f.Node, from: now})
	}
}

// end closes a period if f ends a fault.
func (tl timeline) end(f nemesis.Fault, now time.Time) {
	for i, p := range tl {
		if p.to.IsZero() && p.node == f.Node && endsOf[p.kind] == f.Kind {
			tl[i].to = now
		}
	}
}

func (tl timeline) endAll(now time.Time) {
	for i := range tl {
		if tl[i].to.IsZero() {
			tl[i].to = now
		}
	}
}

// silences returns the periods in which a master may not have heard a worker.
func (tl timeline) silences(worker string) (list []period) {
	for _, p := range tl {
		if !p.isOutage() || p.node != worker {
			continue
		}

		p.to = p.to.Add(redialTime)
		if last := len(list) - 1; last >= 0 && p.from.Before(list[last].to) {
			list[last].to = p.to
		} else {
			list = append(list, p)
		}
	}
	return list
}

// excuses reports whether a fault allows a successor of a to start at a time.
func (tl timeline) excuses(a longAttempt, at time.Time) bool {
	for _, p := range tl {
		if !p.isOutage() && p.node == a.worker && p.from.Before(at) && p.to.After(a.first) {
			return true
		}
	}

	return slices.ContainsFunc(tl.silences(a.worker), func(p period) bool {
		due := p.from.Add(patience(p.from.Sub(a.first)) - lease/3) // the silence counts from the last heartbeat
		return p.to.After(a.first) && due.Before(p.to) && due.Before(at)
	})
}

// stopDeadline returns until when attempts may take steps, if their task has its result at a time. Any outage delays
// the stop, because the result and the stop pass the winner's host, the master and perhaps the keepers.
func (tl timeline) stopDeadline(ended time.Time) time.Time {
	deadline := ended.Add(stopTime)
	for _, p := range tl {
		if p.isOutage() && p.from.Before(deadline) && p.to.Add(returnTime).After(deadline) {
			deadline = p.to.Add(returnTime)
		}
	}
	return deadline
}

// longAttempt is an attempt that has taken steps.
type longAttempt struct {
	number      int
	worker      string
	steps       int
	first, last time.Time // when these steps ended
}

// parseSteps reads the record of the steps. It returns the attempts of each task in the order of their numbers.
func parseSteps(log string) (map[string][]longAttempt, error) {
	byTask := map[string][]longAttempt{}
	for line := range strings.Lines(log) {
		var task, worker string
		var number int
		var nanos int64
		if _, err := fmt.Sscan(line, &task, &number, &worker, &nanos); err != nil {
			return nil, fmt.Errorf("line %q of the steps: %w", line, err)
		}

		at := time.Unix(0, nanos)
		i, found := slices.BinarySearchFunc(byTask[task], number, func(a longAttempt, n int) int { return cmp.Compare(a.number, n) })
		if !found {
			byTask[task] = slices.Insert(byTask[task], i, longAttempt{number: number, worker: worker, first: at})
		}
		byTask[task][i].steps++
		byTask[task][i].last = at
	}
	return byTask, nil
}

// longTask is a task that is done.
type longTask struct {
	id         string
	steps      int // that it needs
	checkpoint bool
	ended      time.Time
	attempts   []longAttempt
}

// wasted returns the number of steps that did not contribute to the result.
func (t longTask) wasted() int {
	taken := 0
	for _, a := range t.attempts {
		taken += a.steps
	}
	return taken - t.steps
}

// problems describes the attempts that started without a reason, or outlived the task.
func (t longTask) problems(faults timeline) (list []string) {
	if t.wasted() < 0 {
		list = append(list, fmt.Sprintf("job %s is done, and %d of its steps were never taken", t.id, -t.wasted()))
	}

	deadline := faults.stopDeadline(t.ended)
	for i, a := range t.attempts {
		unexcused := func(older longAttempt) bool { return !faults.excuses(older, a.first) }
		if j := slices.IndexFunc(t.attempts[:i], unexcused); j >= 0 {
			older := t.attempts[j]
			list = append(list, fmt.Sprintf("job %s: attempt %d started although %s, which had attempt %d, was neither taken back nor out for long",
				t.id, a.number, older.worker, older.number))
		}

		if a.last.After(deadline) {
			list = append(list, fmt.Sprintf("job %s: attempt %d ran on %s for %v after the task had ended",
				t.id, a.number, a.worker, a.last.Sub(t.ended).Round(time.Second)))
		}
	}
	return list
}

// workReport counts the work of the tasks that are done.
type workReport struct {
	plain, checkpointed workCount
}

type workCount struct {
	tasks, attempts int
	needed, wasted  time.Duration
}

func (r *workReport) add(t longTask) {
	c := &r.plain
	if t.checkpoint {
		c = &r.checkpointed
	}

	c.tasks++
	c.attempts += len(t.attempts)
	c.needed += time.Duration(t.steps) * steps.Duration
	c.wasted += time.Duration(t.wasted()) * steps.Duration
}

func (r *workReport) print(w io.Writer) {
	fmt.Fprintf(w, "without a checkpoint: %s\n", r.plain)
	fmt.Fprintf(w, "with a checkpoint: %s\n", r.checkpointed)
}

func (c workCount) String() string {
	return fmt.Sprintf("done %d, attempts %d, needed %.0f s, wasted %.1f s", c.tasks, c.attempts, c.needed.Seconds(), c.wasted.Seconds())
}
