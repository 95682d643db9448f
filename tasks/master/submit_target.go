package master

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// selection is the result of resolving a target: the tasks go to certain workers, or to any that match.
type selection struct {
	bound   []*schedule.Worker // one worker for each task, or nil if any matching worker will do
	count   int                // number of tasks
	pending bool               // the run does not start yet, see pending.go

	mounts      mountAnswers // also set with ErrNoMatch
	allDeclined bool         // workers match, but none of them can mount the directories
}

// resolveLocked resolves a target with the present workers. The result is provisional if the
// documents of some workers have not arrived yet, and could change it.
func (ro *roster) resolveLocked(s *tasks.Submission, c *schedule.Class, answers mountAnswers) (sel selection, provisional bool, err error) {
	if s.Options.ExpectAll {
		if missing := ro.missingLocked(s, c); len(missing) > 0 {
			return selection{mounts: answers}, false, errMissing(missing)
		}
	}

	if len(s.Target.On) > 0 && s.Target.N == 0 {
		named, err := ro.namedLocked(s, c)
		if err != nil {
			return sel, false, err
		}

		present := slices.DeleteFunc(slices.Clone(named), func(w *schedule.Worker) bool { return !w.Listed })
		if len(present) < s.Options.Expect {
			return sel, false, errTooFew(len(present), s.Options.Expect)
		}
		return selection{bound: named, count: len(named)}, false, nil
	}

	sel.mounts = answers
	match := ro.m.sched.Matching(c)
	if s.Options.ExpectAll {
		if old := ro.leftOutLocked(&s.Target, c, nil).tooOld(); len(old) > 0 {
			return sel, false, wording.NoMatch("all workers are expected, but %s; hint: upgrade scagent there, or use -except", old.line())
		}
	}

	// A worker whose document has not arrived may match too.
	for _, w := range ro.workers {
		awaitsDocument := w.Listed && !w.Info.Known && w.Info.Available
		if awaitsDocument && !c.Matches(&w.Worker) {
			provisional = true
			break
		}
	}

	someMatch := len(match) > 0
	match = slices.DeleteFunc(match, answers.excludes)
	if someMatch && len(match) == 0 {
		sel.allDeclined = true
		return sel, provisional, wording.NoMatch("%s", ro.leftOutLocked(&s.Target, c, answers).line())
	}

	want := max(1, s.Options.Expect)
	if len(match) < want {
		if len(match) == 0 {
			return sel, provisional, wording.NoMatch("%s", ro.m.sched.Explain(c))
		}
		return sel, provisional, errTooFew(len(match), want)
	}

	switch {
	case s.Target.N > 0:
		sel.count = min(s.Target.N, len(match))
		provisional = provisional && len(match) < s.Target.N
	case s.Target.Percent > 0:
		rand.Shuffle(len(match), func(i, j int) { match[i], match[j] = match[j], match[i] })
		slices.SortStableFunc(match, func(a, b *schedule.Worker) int { return cmp.Compare(c.Score(b), c.Score(a)) })
		match = match[:(len(match)*s.Target.Percent+99)/100]
		fallthrough
	case s.Target.All || s.Target.Where != "":
		schedule.SortWorkers(match)
		sel.bound = match
		sel.count = len(match)
	default:
		sel.count = 1
		provisional = false
	}
	return sel, provisional, nil
}

func errTooFew(found, expected int) error {
	return wording.NoMatch("expected %d matching %s, but found %d", expected, phrase.Plural(expected, "worker", "workers"), found)
}

// namedLocked returns the workers that the target names.
func (ro *roster) namedLocked(s *tasks.Submission, c *schedule.Class) ([]*schedule.Worker, error) {
	names := ro.expandNamesLocked(&s.Target)
	if len(names) == 0 {
		return nil, wording.NoMatch("no worker's name matches %q; %s", strings.Join(s.Target.On, ","), ro.suggestNameLocked(s.Target.On[0]))
	}

	var ws []*schedule.Worker
	listed := ro.listedByNameLocked(names)
	seen := map[*schedule.Worker]bool{}
	for _, name := range names {
		w, err := ro.byNameLocked(name, listed[name], s.Options.Detached)
		if err != nil {
			return nil, err
		}
		if seen[w] {
			continue
		}

		if why := c.Mismatch(w); why.Found() && w.Listed {
			return nil, errMismatch(w, why)
		}
		seen[w] = true
		ws = append(ws, w)
	}
	return ws, nil
}

// listedByNameLocked maps each of names, which may also be ids, to the workers in the pool that
// have it. It scans the roster only once, because a pattern or a retry may name all workers.
func (ro *roster) listedByNameLocked(names []string) map[string][]*schedule.Worker {
	listed := make(map[string][]*schedule.Worker, len(names))
	for _, name := range names {
		listed[name] = nil
	}

	for _, w := range ro.workers {
		if !w.Listed {
			continue
		}
		if found, wanted := listed[w.Info.ID]; wanted {
			listed[w.Info.ID] = append(found, &w.Worker)
		}
		if found, wanted := listed[w.Info.Name]; wanted && w.Info.Name != w.Info.ID {
			listed[w.Info.Name] = append(found, &w.Worker)
		}
	}
	return listed
}

// byNameLocked returns the only worker with the given name or id, or an error. found lists the
// workers in the pool with that name. If there are none and orMissing is set, it may return a
// worker that has failed or left.
func (ro *roster) byNameLocked(name string, found []*schedule.Worker, orMissing bool) (*schedule.Worker, error) {
	if len(found) == 0 && orMissing {
		if w := ro.missingByNameLocked(name); w != nil {
			found = append(found, w)
		}
	}

	switch {
	case len(found) == 0:
		if missing := ro.missingLocked(&tasks.Submission{Target: tasks.On(name)}, nil); len(missing) > 0 {
			return nil, wording.NoMatch("%s", missing[0])
		}
		return nil, wording.NoMatch("no worker is named %q; %s", name, ro.suggestNameLocked(name))
	case len(found) > 1:
		schedule.SortWorkers(found)
		var ids []string
		for _, w := range found {
			ids = append(ids, w.Info.ID)
		}
		return nil, fmt.Errorf("%w: %d workers are named %q; hint: use one of their IDs: %s", tasks.ErrBadTarget, len(found), name, strings.Join(ids, " "))
	}
	return found[0], nil
}

// errMismatch returns the error for a named worker that cannot run the task.
func errMismatch(w *schedule.Worker, why tasks.Mismatch) error {
	remedy := ""
	switch why.Code {
	case tasks.MismatchUnavailable:
		remedy = "; hint: to make it accept tasks again, run there: scagent available on; hint: or, unless it is draining, add -force"
	case tasks.MismatchTooOld:
		remedy = "; hint: upgrade scagent there"
	}
	return wording.NoMatch("worker %q %s%s", w.Info.Name, wording.Predicate(why, 1), remedy)
}

// withoutExceptedLocked returns the names in t.On that t.Except doesn't exclude. If all are
// excluded, it returns them all, so that the error can say which worker is excluded.
func (ro *roster) withoutExceptedLocked(t *tasks.Target) []string {
	left := slices.DeleteFunc(slices.Clone(t.On), func(name string) bool {
		if w := ro.workers[name]; w != nil {
			return w.Excluded(t.Except)
		}
		excludes := func(except string) bool { return tasks.NameExcludes(except, name) }
		return !tasks.IsNamePattern(name) && slices.ContainsFunc(t.Except, excludes)
	})

	if len(left) == 0 {
		return t.On
	}
	return left
}

// expandNamesLocked returns the names in t.On, with each pattern replaced by the ids of the
// matching workers.
func (ro *roster) expandNamesLocked(t *tasks.Target) (names []string) {
	var eligible []*schedule.Worker // nil until a pattern needs them
	for _, name := range ro.withoutExceptedLocked(t) {
		if !tasks.IsNamePattern(name) {
			names = append(names, name)
			continue
		}

		if eligible == nil {
			eligible = ro.listedExceptLocked(t.Except)
		}
		for _, w := range eligible {
			if w.Named([]string{name}) {
				names = append(names, w.ID)
			}
		}
	}
	return names
}

// listedExceptLocked returns the listed workers that except does not name, sorted by name. The result is not nil.
func (ro *roster) listedExceptLocked(except []string) []*schedule.Worker {
	found := []*schedule.Worker{}
	for _, w := range ro.workers {
		if w.Listed && !w.Excluded(except) {
			found = append(found, &w.Worker)
		}
	}

	schedule.SortWorkers(found)
	return found
}

// selectLocked returns the workers that the target of a submission selects now.
func (ro *roster) selectLocked(s *tasks.Submission) ([]*schedule.Worker, error) {
	m := ro.m
	c, err := m.sched.Class(s, tasks.ID{})
	if err != nil {
		return nil, err
	}
	m.sched.Enter(c)
	defer m.sched.Leave(c)

	selected, _, err := ro.resolveLocked(s, c, nil)
	return selected.bound, err
}
