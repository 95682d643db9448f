package master

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// roster tracks the workers that the master knows, and resolves the targets of submissions against
// them (submit_target.go).
type roster struct {
	m *Master // constant

	// guarded by Master.mu
	workers map[string]*worker // by id
	changed bell               // rings for submissions that wait for workers

	wantedSlots int64 // slots that those submissions need
}

// digits matches one digit.
var digits = text.MustCompile(`[0-9]`)

// ensureLocked returns the worker with the given id, creating it if necessary.
func (ro *roster) ensureLocked(node string) *worker {
	w := ro.workers[node]
	if w == nil {
		w = &worker{m: ro.m, fetching: make(chan struct{}, maxFetches), fetchingInBackground: make(chan struct{}, 1)}
		w.ID = node
		w.Owner = w
		w.IsLocal = node == ro.m.cfg.Node
		w.Info.ID = node
		ro.workers[node] = w
		ro.m.sched.Add(&w.Worker)
	}
	return w
}

// restoredLocked returns the worker of a restored task, which may not be connected yet.
func (ro *roster) restoredLocked(node, name string) *worker {
	w := ro.ensureLocked(node)
	w.Info.Name = cmp.Or(w.Info.Name, name)
	return w
}

// knownLocked returns a worker by its id. For one that the master has forgotten, only the id is set.
func (ro *roster) knownLocked(id string) *schedule.Worker {
	if w := ro.workers[id]; w != nil {
		return &w.Worker
	}
	return &schedule.Worker{ID: id, Info: dispatch.Worker{ID: id}}
}

// listedLocked returns the workers in the pool, in the order of their names.
func (ro *roster) listedLocked() (ws []*schedule.Worker) {
	for _, w := range ro.workers {
		if w.Listed {
			ws = append(ws, &w.Worker)
		}
	}
	schedule.SortWorkers(ws)
	return ws
}

// missingLocked returns the missing workers that match the target, in the order of their names. A
// worker is not missing if a present worker has the same name.
func (ro *roster) missingLocked(s *tasks.Submission, c *schedule.Class) (missing []Missing) {
	t := &s.Target
	anyWorkerWillDo := len(t.On) == 0 && (t.N > 0 || t.Percent > 0 || !t.All && t.Where == "")
	if anyWorkerWillDo && !s.Options.ExpectAll {
		return nil
	}

	present := map[string]bool{}
	for _, w := range ro.workers {
		present[w.Info.Name] = present[w.Info.Name] || w.Listed
	}

	for _, w := range ro.workers {
		matches := w.Named(t.On) && !w.Excluded(t.Except) || len(t.On) == 0 && c.Matches(&w.Worker)
		if !present[w.Info.Name] && matches && w.missing() {
			missing = append(missing, Missing{ID: w.ID, Name: w.Info.Name, Left: w.left, At: w.goneAt})
		}
	}
	slices.SortFunc(missing, func(a, b Missing) int { return strings.Compare(a.Name, b.Name) })
	return missing
}

// missingByNameLocked returns the missing worker with the name or id, or nil. A task can wait for it.
func (ro *roster) missingByNameLocked(name string) *schedule.Worker {
	for _, w := range ro.workers {
		if w.Named([]string{name}) && w.missing() {
			w.unreachableSince = cmp.Or(w.unreachableSince, time.Now())
			return &w.Worker
		}
	}
	return nil
}

// unusable returns the names for which no worker accepts tasks. If every name has such a worker, it
// returns all names.
func (ro *roster) unusable(names []string) []string {
	ro.m.mu.Lock()
	defer ro.m.mu.Unlock()

	workers := ro.listedLocked()
	unserved := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return slices.ContainsFunc(workers, func(w *schedule.Worker) bool {
			return w.Named([]string{name}) && w.Info.Available && !w.Draining
		})
	})

	if len(unserved) == 0 {
		return names
	}
	return unserved
}

// checkNamesLocked returns an error if one of names doesn't belong to any current or remembered
// worker. Patterns aren't checked.
func (ro *roster) checkNamesLocked(names []string) error {
	known := map[string]bool{}
	for _, w := range ro.workers {
		known[w.Info.Name] = true
		known[w.ID] = true
	}

	for _, name := range names {
		if !known[name] && !tasks.IsNamePattern(name) {
			return wording.NoMatch("no worker is named %q; %s", name, ro.suggestNameLocked(name))
		}
	}
	return nil
}

// suggestNameLocked returns a hint for a name that no worker has.
func (ro *roster) suggestNameLocked(name string) string {
	var names []string
	for _, w := range ro.listedLocked() {
		names = append(names, w.Info.Name)
	}
	if len(names) == 0 {
		return "note: there are no workers"
	}

	if i := slices.IndexFunc(names, func(full string) bool { return tasks.NameExcludes(name, full) }); i >= 0 {
		return "hint: did you mean " + names[i] + "?"
	}

	// A name with different digits probably belongs to a series, and isn't a typo.
	near := text.Nearest(name, names)
	sameDigits := slices.Equal(digits.FindAllString(near, -1), digits.FindAllString(name, -1))
	if near != "" && len(name) > 3 && sameDigits && !tasks.IsNamePattern(name) {
		return "hint: did you mean " + near + "?"
	}

	more := ""
	if len(names) > 20 {
		names = names[:20]
		more = ", …"
	}
	return "note: " + phrase.Plural(len(names), "the only worker is ", "the workers are ") + strings.Join(names, ", ") + more
}
