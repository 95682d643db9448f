package worker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/aspect/slotmark"
	"github.com/scagent/scagent/tasks/internal/reserved"
	"github.com/scagent/scagent/tasks/wire"
)

// resources tracks a worker's resources other than slots, such as GPUs and memory. Worker.mu guards
// it.
type resources struct {
	have, used tasks.Resources
	gpus       []int                         // the numbers of the GPUs; the units of other resources are numbered from 0
	gpuEnv     func([]int) map[string]string // Config.GPUEnv
	cards      cards
	taken      map[unitKey]bool

	reported reserved.List       // the last report of Worker.reportReservationsLocked
	told     map[*wire.Link]bool // the links that have that report
}

// unitKey identifies one unit of a resource. With an empty name, it identifies the slot number of
// an attempt.
type unitKey struct {
	name   string
	number int
}

// share is the part of the worker's resources that one attempt holds. slot, env, memoryBytes and
// gpus are passed to the runner in execution.Attempt.
type share struct {
	isTaken     bool // the attempt holds its share now
	units       []unitKey
	slot        int
	env         map[string]string
	memoryBytes int64
	gpus        []int

	unnumbered *tasks.Task // the task before its slot number was filled in; nil unless it uses one
}

// SetResources replaces the worker's resources. gpus lists the number of each GPU in have. Running
// attempts keep their resources. Queued attempts that need more than the new total are rejected.
func (w *Worker) SetResources(have tasks.Resources, gpus []int) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.resources.have = have
	w.resources.gpus = gpus
	w.rejectUnfitLocked()
}

// unfitLocked explains why a could not run even if the worker were idle, or returns "" if it could.
func (w *Worker) unfitLocked(a *attempt) string {
	if a.slots > w.cfg.Slots {
		return fmt.Sprintf("the task needs %d slots, but the worker has %d", a.slots, w.cfg.Slots)
	}
	if name := w.resources.have.Lacks(a.needs); name != "" {
		return fmt.Sprintf("the task needs %s=%s, but the worker has %s", name, a.needs.Amount(name), w.resources.have.Amount(name))
	}
	return ""
}

// free reports whether the resources that a needs are available after setting aside awaited, the
// resources that earlier attempts are waiting for.
func (r *resources) free(a *attempt, awaited tasks.Resources) bool {
	return r.have.Lacks(a.needs, r.used, awaited) == ""
}

// take assigns a slot number and the resources that it needs to a.
func (r *resources) take(a *attempt) {
	s := a.share
	if s == nil {
		return
	}

	s.isTaken = true
	if a.slots > 0 {
		s.slot = 1
		for r.taken[unitKey{number: s.slot}] {
			s.slot++
		}
		r.assign(s, unitKey{number: s.slot})
	}

	if a.task.UsesSlot {
		s.unnumbered = cmp.Or(s.unnumbered, a.task) // a postponed attempt may get another slot
		own, _ := slotmark.Fill(*s.unnumbered, s.slot)
		a.task = &own
	}

	if a.needs != nil {
		r.takeNeeds(s, a.needs)
	}
}

// takeNeeds assigns units of the needed resources to s, and sets the environment variables that
// list them.
func (r *resources) takeNeeds(s *share, needs tasks.Resources) {
	r.used.Add(needs, 1)

	lists := map[string][]string{}
	for name, amount := range needs {
		variable := "SCAGENT_RESOURCE_" + strings.ToUpper(name)
		if name == tasks.Memory {
			s.memoryBytes = amount
			lists[variable] = []string{strconv.FormatInt(amount, 10)}
		}
		if name == tasks.Memory || name == dispatch.Beside {
			continue
		}

		units := r.freeUnits(name)
		if name == tasks.GPU {
			units = r.cards.take(units, int(amount))
			s.gpus = units
		}
		units = units[:amount]

		for _, n := range units {
			r.assign(s, unitKey{name, n})
			lists[variable] = append(lists[variable], strconv.Itoa(n))
		}

		if name == tasks.GPU && len(units) > 0 && r.gpuEnv != nil {
			s.env = r.gpuEnv(units)
		}
	}

	s.env = withLists(s.env, lists)
}

// withLists returns a copy of env with a variable added for each of lists, whose items are joined
// with commas.
func withLists(env map[string]string, lists map[string][]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, env)
	for name, list := range lists {
		all[name] = strings.Join(list, ",")
	}
	return all
}

func (r *resources) assign(s *share, k unitKey) {
	r.taken[k] = true
	s.units = append(s.units, k)
}

// freeUnits returns the numbers of the units of a resource that no attempt has.
func (r *resources) freeUnits(name string) []int {
	var units []int
	if name == tasks.GPU {
		units = slices.Clone(r.gpus)
	}
	for n := len(units); n < int(r.have[name]); n++ {
		units = append(units, n)
	}
	return slices.DeleteFunc(units, func(n int) bool { return r.taken[unitKey{name, n}] })
}

// release frees the resources and the slot number that a holds.
func (r *resources) release(a *attempt) {
	if a.share == nil {
		return
	}

	r.used.Add(a.needs, -1)
	for _, k := range a.share.units {
		delete(r.taken, k)
		if k.name == tasks.GPU {
			r.cards.release(k.number)
		}
	}
	a.share.units = nil
	a.share.isTaken = false
}
