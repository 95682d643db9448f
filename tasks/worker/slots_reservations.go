package worker

import (
	"cmp"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/internal/reserved"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/wire"
)

// Reservations says who is using each resource that attempts have reserved, sorted by name.
func (w *Worker) Reservations() (uses []tasks.ResourceUse) {
	w.mu.Lock()
	defer w.mu.Unlock()

	list := w.reservationsLocked()
	for _, name := range slices.Sorted(maps.Keys(list.Total())) {
		if name != dispatch.Beside {
			uses = append(uses, *list.Use(name, w.resources.have))
		}
	}
	return uses
}

func (w *Worker) reservationsLocked() (list reserved.List) {
	for _, a := range w.attempts {
		if a.needs != nil && a.share.isTaken {
			list.Add(phrase.Line(cmp.Or(a.task.Owner, a.masterName)), a.needs)
		}
	}
	return list
}

// reportReservationsLocked sends the reservations to each master that has an attempt with resources
// here, and hasn't seen the current list. Even a master whose attempts are all running needs it,
// because it doesn't offer a task that its own attempts leave too little for.
func (w *Worker) reportReservationsLocked() {
	list := w.reservationsLocked()
	isCurrent := slices.Equal(list, w.resources.reported)

	told := map[*wire.Link]bool{}
	for _, a := range w.attempts {
		if a.needs == nil || a.link == nil || told[a.link] {
			continue
		}

		told[a.link] = true
		if !isCurrent || !w.resources.told[a.link] {
			a.link.SendReservations(list)
		}
	}

	w.resources.reported = list
	w.resources.told = told
}
