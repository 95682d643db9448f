package master

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
)

// attemptsText describes the attempts of t: which workers are silent, and what will happen when. It
// returns "" if t has a single attempt on a worker that answers.
func (t *task) attemptsText() string {
	if t.open == nil || t.hasEnded() {
		return ""
	}

	var parts []string
	var longest *attempt // the silent attempt that is given up last
	for a := range t.attempts {
		w := a.worker()
		switch {
		case a.hasFailed():
			parts = append(parts, fmt.Sprintf("attempt %d failed on %s", a.number, w.Info.Name))
		case w.isOutOfReach():
			parts = append(parts, fmt.Sprintf("%s has been silent for %s", w.Info.Name, spanText(time.Since(w.awaySince()))))
			if longest == nil || a.giveUpIn() > longest.giveUpIn() {
				longest = a
			}
		case a.hasRivals():
			parts = append(parts, fmt.Sprintf("attempt %d is running on %s", a.number, w.Info.Name))
		}
	}

	switch {
	case longest != nil:
		parts = append(parts, longest.outlook())
	case len(parts) > 0:
		parts = append(parts, "and the first to succeed is used")
	}
	return strings.Join(parts, ", ")
}

// restoredText returns a note that an attempt from before the master's restart may still be
// running, or "" if t has no such attempt.
func (t *task) restoredText() string {
	if a := t.shownAttempt(); a != nil && a.restored {
		return fmt.Sprintf("attempt %d may still be running there", a.number)
	}
	return ""
}

// outlook says what happens if the worker of a stays silent.
func (a *attempt) outlook() string {
	t := a.t
	if t.run.m.contact.InDoubt() && !a.hasLongLease() {
		return "but this agent can't reach any other host either, so it keeps waiting"
	}

	giveUpIn := a.giveUpIn()
	if left, wanted := t.furtherIn(); wanted && left < giveUpIn && t.isMovable() {
		if left <= 0 {
			return "so another attempt will start on the next free slot"
		}
		return "so another attempt will start in " + spanText(left)
	}
	if a.outlastsMaster() && !t.run.m.contact.hearsWorker {
		return "but this agent can't reach any other worker either, so it keeps waiting"
	}
	return fmt.Sprintf("so attempt %d will be abandoned in %s", a.number, spanText(giveUpIn))
}

// spanText formats a duration, as in "40 s" or "12 min".
func spanText(d time.Duration) string {
	if d < 2*time.Minute {
		return fmt.Sprintf("%d s", max(0, d.Round(time.Second)/time.Second))
	}
	return fmt.Sprintf("%d min", d.Round(time.Minute)/time.Minute)
}

// silenceReasonLocked describes the attempts of the first task of r that is on an unreachable
// worker. It returns nil if there is no such task.
func (r *Run) silenceReasonLocked() *tasks.Wait {
	var first *task
	for _, w := range r.m.roster.workers {
		if !w.isOutOfReach() {
			continue
		}
		for t := range tasksOf(w.Tasks()) {
			if t.run == r && t.open != nil && (first == nil || t.index < first.index) {
				first = t
			}
		}
	}

	if first == nil {
		return nil
	}
	if text := first.attemptsText(); text != "" {
		return &tasks.Wait{Code: tasks.WaitAttempts, Detail: text}
	}
	return nil
}

// SilentWorkers returns the sorted names of the unreachable workers that may still be running one
// of the given tasks or runs.
func (m *Master) SilentWorkers(ids []tasks.ID) (names []string) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for _, w := range m.roster.workers {
		if w.isOutOfReach() && w.mayRunOneOf(ids) {
			names = append(names, w.Info.Name)
		}
	}

	slices.Sort(names)
	return names
}

// isOutOfReach reports whether w is disconnected, and not just for a moment.
func (w *worker) isOutOfReach() bool { return w.link == nil && w.away() }

// mayRunOneOf reports whether w has an unfinished attempt that belongs to one of the given tasks or
// runs.
func (w *worker) mayRunOneOf(ids []tasks.ID) bool {
	for a := range w.attempts() {
		isMeant := slices.Contains(ids, a.t.ID) || slices.Contains(ids, a.t.run.id)
		hasResult := a.hasFailed() || a.fetches()
		if isMeant && !hasResult {
			return true
		}
	}
	return false
}
