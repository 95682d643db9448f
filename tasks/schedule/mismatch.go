package schedule

import (
	"cmp"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/query"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// abilityMismatch returns why w doesn't match c, or the zero value. It doesn't evaluate the
// target's query, and leaves slots and resources to sizeMismatch.
func (c *Class) abilityMismatch(w *Worker) tasks.Mismatch {
	k := &c.key
	switch {
	case len(c.only) > 0 && !w.Named(c.only):
		return tasks.Mismatch{Code: tasks.MismatchNotNamed}
	case w.Excluded(c.except):
		return tasks.Mismatch{Code: tasks.MismatchExcepted}
	case !w.Info.Available && !k.force && !w.hasCallerOf(c):
		return tasks.Mismatch{Code: tasks.MismatchUnavailable, Detail: w.Info.Reason}
	case !w.Admits(c):
		return tasks.Mismatch{Code: tasks.MismatchUnavailable}
	case w.Draining && !w.hasCallerOf(c):
		return tasks.Mismatch{Code: tasks.MismatchDraining}
	case w.isUntrusted() && c.NeedsTrustOf(w):
		return c.untrusted()
	case !w.Info.Known:
		isPlainCommand := k.kind == tasks.Command && !c.HasEnvironment() && !k.prefersMounts
		if isPlainCommand && c.where == nil && !c.special() {
			return tasks.Mismatch{} // a plain command can run without knowing the worker's details
		}
		return tasks.Mismatch{Code: tasks.MismatchUndescribed}
	case w.Info.TooOld:
		return tasks.Mismatch{Code: tasks.MismatchTooOld, Needs: "this pool"}
	case w.Info.Release < k.release:
		return tasks.Mismatch{Code: tasks.MismatchTooOld, Needs: "Python calls that inherit variables"}
	case !slices.Contains(w.Info.Kinds, k.kind):
		return tasks.Mismatch{Code: tasks.MismatchKind, Needs: string(k.kind)}
	case k.ship != "" && k.ship != w.Info.Ships:
		return tasks.Mismatch{Code: tasks.MismatchPlatform, Needs: k.ship}
	case k.ship == "" && k.function != "" && !slices.Contains(w.Info.Functions, k.function):
		return tasks.Mismatch{Code: tasks.MismatchFunction, Needs: k.function}
	}

	if why := c.environmentMismatch(w); why.Found() {
		return why
	}

	for _, i := range c.needs {
		if !slices.Contains(w.Info.Interpreters, i) {
			return tasks.Mismatch{Code: tasks.MismatchInterpreter, Needs: i}
		}
	}
	return c.calleeMismatch(w)
}

// Mismatch returns the reason why w does not match c now, or the zero value.
func (c *Class) Mismatch(w *Worker) tasks.Mismatch {
	why := cmp.Or(c.abilityMismatch(w), c.sizeMismatch(w))
	if why.Code == tasks.MismatchSlots {
		why.Has = strconv.Itoa(w.Info.Slots)
	}
	if why.Found() || c.where == nil {
		return why
	}

	w.node.Free = w.free()
	if c.where.Match(&w.node) {
		return tasks.Mismatch{}
	}
	return tasks.Mismatch{Code: tasks.MismatchQuery, Detail: c.where.Why(&w.node)}
}

// Explain returns the reasons why workers do not match c, each with the number of workers.
func (s *Scheduler) Explain(c *Class) string {
	var asked []query.Node
	lacking := map[tasks.Mismatch][]string{}
	n := 0

	for _, w := range s.workers {
		if w == nil || !w.Listed {
			continue
		}
		n++
		if why := cmp.Or(c.abilityMismatch(w), c.sizeMismatch(w)); why.Found() {
			lacking[why] = append(lacking[why], w.Info.Name)
		} else {
			w.node.Free = w.free()
			asked = append(asked, w.node)
		}
	}

	if n == 0 {
		return "there are no workers; hint: run \"scagent agent\" on a host, -join a pool that has workers, or add -local to run here"
	}

	var parts []string
	for why, names := range lacking {
		if len(names) == n {
			if why.Code == tasks.MismatchNotNamed {
				why.Needs = phrase.Shorten(strings.Join(c.only, " or "), 100)
			}
			if why.Code == tasks.MismatchTooOld {
				return wording.Shared(why, names) + "; hint: upgrade scagent there"
			}
			return wording.Shared(why, names)
		}
		parts = append(parts, wording.Counted(why, names))
	}
	sort.Strings(parts)

	if len(asked) > 0 && c.where != nil {
		if len(parts) == 0 {
			return c.where.Explain("worker", asked)
		}
		parts = append(parts, "and "+c.where.Explain("other worker", asked))
	}

	switch {
	case len(parts) > 0:
		return wording.NoneOf(n, "worker") + " matches: " + strings.Join(parts, ", ")
	case n == 1:
		return "the only worker can't take the task"
	}
	return wording.NoneOf(n, "worker") + " can take the task"
}

// untrusted returns the mismatch of a worker that has only a token.
func (c *Class) untrusted() tasks.Mismatch {
	why := tasks.Mismatch{Code: tasks.MismatchUntrusted}
	if !c.key.trusted {
		why.Detail = "secret variables need -trusted=false"
	}
	return why
}
