package schedule

import (
	"strconv"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/internal/reserved"
)

// slotsOn returns how many slots of w a task of c takes.
func (c *Class) slotsOn(w *Worker) int {
	if c.key.slots == tasks.AllSlots {
		return w.Info.Slots
	}
	return max(0, c.key.slots)
}

// special reports whether c's tasks use -need, -slots 0, -slots all or {%}, and so require a worker
// that supports resources.
func (c *Class) special() bool { return c.key.need != "" || c.key.slots < 0 || c.key.usesSlot }

// sizeMismatch returns a mismatch if w has too few slots or resources for a task of c even when it
// is idle.
func (c *Class) sizeMismatch(w *Worker) tasks.Mismatch {
	if c.key.slots > w.Info.Slots {
		return tasks.Mismatch{Code: tasks.MismatchSlots, Needs: strconv.Itoa(c.key.slots)}
	}
	if !c.special() {
		return tasks.Mismatch{}
	}

	switch name := w.Info.Resources.Lacks(c.resources); {
	case name == "":
		return tasks.Mismatch{}
	case name == dispatch.Beside:
		return tasks.Mismatch{Code: tasks.MismatchPolicy, Needs: name}
	case w.Info.Resources[name] == 0:
		return tasks.Mismatch{Code: tasks.MismatchNoResource, Needs: name}
	default:
		return tasks.Mismatch{Code: tasks.MismatchAmount, Needs: name + "=" + c.resources.Amount(name)}
	}
}

// missingResource returns the name of a resource that w doesn't have enough of free for a task of
// c, or "".
func (w *Worker) missingResource(c *Class) string {
	return w.Info.Resources.Lacks(c.resources, w.resources)
}

// delays reports whether starting a task of c on w would take slots or resources that t is waiting
// for. While t is waiting for a resource, other tasks may use the slots.
func (c *Class) delays(t *Task, w *Worker) bool {
	for name, n := range c.resources {
		needed := t.Class.resources[name]
		if needed > 0 && w.resources[name]+n+needed > w.Info.Resources[name] {
			return true
		}
	}

	bothTakeSlots := c.key.slots != tasks.NoSlot && t.Class.key.slots != tasks.NoSlot
	return bothTakeSlots && w.missingResource(t.Class) == ""
}

// Reserves reports whether the tasks of c need the named resource.
func (c *Class) Reserves(name string) bool { return c.resources[name] > 0 }

// maxHolders is the most tasks that shortageOn lists as using a resource.
const maxHolders = 4

// shortageOn explains why a task of c must wait at w for something other than slots: either w has a
// backlog of result files, or other tasks are using a resource that it needs. It returns nil if
// neither applies.
func (c *Class) shortageOn(w *Worker) *tasks.Wait {
	if w.hasBacklog(c) {
		return &tasks.Wait{Code: tasks.WaitBacklog, Worker: w.Info.Name, Backlog: w.backlogs[c].results}
	}

	name := w.missingResource(c)
	if name == "" {
		return nil
	}
	return &tasks.Wait{Code: tasks.WaitResource, Worker: w.Info.Name, Resource: c.useOf(name, w)}
}

// useOf describes, for a task of c, how much of a resource is in use on w and by whom.
func (c *Class) useOf(name string, w *Worker) *tasks.ResourceUse {
	var own reserved.List
	var ids []tasks.ID
	for t := range w.Tasks() {
		if t.Class.resources[name] > 0 && t.Step != Ending {
			own.Add(t.Class.key.owner, t.Class.resources)
			ids = append(ids, t.ID)
		}
	}

	// The worker's report includes the tasks of other masters, and omits those that only wait there.
	list := own
	if w.Reservations.Total()[name] > 0 {
		list = w.Reservations
	}

	use := list.Use(name, w.Info.Resources)
	use.Tasks = ids[:min(len(ids), maxHolders)]
	use.MoreTasks = len(ids) > maxHolders
	if len(ids) > 0 && len(use.Holders) == 1 && use.Holders[0].Owner == c.key.owner {
		use.Holders = nil
	}
	return use
}
