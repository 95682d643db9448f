package schedule

import (
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// slotsOn returns how many slots of w a task of c takes.
func (c *Class) slotsOn(w *Worker) int {
	if c.key.slots == tasks.AllSlots {
		return w.Info.Slots
	}
	return max(0, c.key.slots)
}

// special reports whether the tasks of c go only to workers that know resources.
func (c *Class) special() bool { return c.key.need != "" || c.key.slots < 0 || c.key.usesSlot }

// TooLarge returns what w has too little of for a task of c even when it is idle, as a reason of Lacks, or "".
func (c *Class) TooLarge(w *Worker) string {
	if c.key.slots > w.Info.Slots {
		return fmt.Sprintf("with fewer than %d slots", c.key.slots)
	}
	if !c.special() {
		return ""
	}

	switch name := w.Info.Resources.Lacks(c.resources); {
	case w.Info.Resources == nil:
		return tooOld + "-need, -slots 0, -slots all and {%}"
	case name == "":
		return ""
	case name == tasks.Beside:
		return "with a policy that forbids " + name
	case w.Info.Resources[name] == 0:
		return "without " + name
	default:
		return fmt.Sprintf("with less than %s=%s", name, c.resources.Amount(name))
	}
}

// missingResource returns a resource of which w has too little free for a task of c, or "".
func (w *Worker) missingResource(c *Class) string {
	return w.Info.Resources.Lacks(c.resources, w.resources)
}

// delays reports whether a task of c would take something for which the task t waits at w. While t lacks a resource,
// others may use the slots.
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

// maxHolders is how many tasks WaitsFor names.
const maxHolders = 4

// WaitsFor returns which resource a task of c lacks on w and which tasks have it, or that w has a backlog of files.
// Otherwise it returns "".
func (c *Class) WaitsFor(w *Worker) string {
	if w.hasBacklog(c) {
		return fmt.Sprintf("waits until the files of %d earlier tasks have left %s", w.backlogs[c].results, w.Info.Name)
	}

	name := w.missingResource(c)
	if name == "" {
		return ""
	}

	var holders []string
	for t := range w.Tasks() {
		if t.Class.resources[name] > 0 && t.Step != Ending {
			holders = append(holders, t.ID.Short())
		}
	}

	if len(holders) > maxHolders {
		holders = append(holders[:maxHolders], "…")
	}
	return fmt.Sprintf("waits for %s: %s of %s in use on %s by %s",
		name, w.resources.Amount(name), w.Info.Resources.Amount(name), w.Info.Name, strings.Join(holders, ", "))
}
