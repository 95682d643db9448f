package worker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// resources has what the attempts of a worker share beside its slots. Worker.mu guards it.
type resources struct {
	have, used tasks.Resources
	gpus       []int                         // the numbers of the GPUs; the units of other resources are numbered from 0
	gpuEnv     func([]int) map[string]string // Config.GPUEnv
	cards      cards
	taken      map[unitKey]bool
}

// unitKey names a unit, or with an empty name the first slot of an attempt.
type unitKey struct {
	name   string
	number int
}

// share is the part of the resources that one attempt holds. The fields are those of tasks.Attempt.
type share struct {
	units       []unitKey
	slot        int
	env         map[string]string
	memoryBytes int64

	unnumbered *tasks.Task // the task before it got the number of its slot; nil unless it uses that
}

// SetResources replaces the resources of the worker. gpus has a number for each GPU in have. Running attempts keep what
// they have. Queued attempts that need more than there is are rejected.
func (w *Worker) SetResources(have tasks.Resources, gpus []int) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.resources.have = have
	w.resources.gpus = gpus
	w.rejectUnfitLocked()
}

// unfitLocked returns why a could not run even on the idle worker, or "".
func (w *Worker) unfitLocked(a *attempt) string {
	if a.slots > w.cfg.Slots {
		return fmt.Sprintf("the task needs %d slots, but the worker has %d", a.slots, w.cfg.Slots)
	}
	if name := w.resources.have.Lacks(a.needs); name != "" {
		return fmt.Sprintf("the task needs %s=%s, but the worker has %s", name, a.needs.Amount(name), w.resources.have.Amount(name))
	}
	return ""
}

// free reports whether the needs of a are free beside those that earlier attempts wait for.
func (r *resources) free(a *attempt, awaited tasks.Resources) bool {
	return r.have.Lacks(a.needs, r.used, awaited) == ""
}

// take gives a its needs, and the number of its slot.
func (r *resources) take(a *attempt) {
	s := a.share
	if s == nil {
		return
	}

	if a.slots > 0 {
		s.slot = 1
		for r.taken[unitKey{number: s.slot}] {
			s.slot++
		}
		r.assign(s, unitKey{number: s.slot})
	}

	if a.task.UsesSlot {
		s.unnumbered = cmp.Or(s.unnumbered, a.task) // a postponed attempt may get another slot
		own, _ := s.unnumbered.WithSlot(s.slot)
		a.task = &own
	}

	if a.needs != nil {
		r.takeNeeds(s, a.needs)
	}
}

// takeNeeds adds units of resources to s, and the variables that name them.
func (r *resources) takeNeeds(s *share, needs tasks.Resources) {
	r.used.Add(needs, 1)

	lists := map[string][]string{}
	for name, amount := range needs {
		variable := "SCAGENT_RESOURCE_" + strings.ToUpper(name)
		if name == tasks.Memory {
			s.memoryBytes = amount
			lists[variable] = []string{strconv.FormatInt(amount, 10)}
		}
		if name == tasks.Memory || name == tasks.Beside {
			continue
		}

		units := r.freeUnits(name)
		if name == tasks.GPU {
			units = r.cards.take(units, int(amount))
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

// withLists returns variables with some that are lists.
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

// release is the reverse of take.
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
}
