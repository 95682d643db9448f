package schedule

import (
	"strconv"

	"github.com/scagent/scagent/tasks"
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
	case name == tasks.Beside:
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

	use := &tasks.ResourceUse{Name: name, Used: w.resources.Amount(name), Total: w.Info.Resources.Amount(name)}
	for t := range w.Tasks() {
		if t.Class.resources[name] > 0 && t.Step != Ending {
			use.Tasks = append(use.Tasks, t.ID)
		}
	}

	if len(use.Tasks) > maxHolders {
		use.Tasks = use.Tasks[:maxHolders]
		use.MoreTasks = true
	}
	return &tasks.Wait{Code: tasks.WaitResource, Worker: w.Info.Name, Resource: use}
}
