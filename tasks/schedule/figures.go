package schedule

import (
	"regexp"

	"github.com/scagent/scagent/tasks"
)

// Need says how much scheduling depends on workers' current figures, meaning their busy slots and
// their load. A worker reports its busy slots regularly on its link to the master. Other figures may
// be out of date unless the caller polls them.
type Need uint8

const (
	NeedsNoFigures Need = iota
	PrefersFigures      // the figures decide which of the matching workers gets a task
	QueriesFigures      // a query uses the figures
)

// NeedOf returns how much a target depends on workers' current load figures.
func NeedOf(t *tasks.Target) Need {
	namesWorkers := t.All || len(t.On) > 0
	switch {
	case mentionsFigures(t.Where) || mentionsFigures(t.Prefer):
		return QueriesFigures
	case namesWorkers && t.N == 0 && t.Percent == 0:
		return NeedsNoFigures
	}
	return PrefersFigures
}

// mentionsFigures reports whether a query may use free, facts.free_memory or facts.load.
func mentionsFigures(query string) bool {
	return query != "" && figureName.MatchString(query)
}

var figureName = regexp.MustCompile(`\b(free|free_memory|load)\b`)

// Need returns how much the unfinished tasks depend on workers' current load figures.
func (s *Scheduler) Need() (need Need) {
	for _, c := range s.classes {
		switch {
		case c.tasks > 0 && c.usesFigures:
			return QueriesFigures
		case c.queue.n > 0:
			need = PrefersFigures
		}
	}
	return need
}
