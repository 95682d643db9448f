package dispatch

import (
	"encoding/json"
	"maps"

	"github.com/scagent/scagent/tasks"
)

// Worker is the master's view of a node that runs tasks, which the agent fills in from the member
// list.
type Worker struct {
	ID   string // the node's ID, which stays the same across restarts
	Boot string // identifies one start of the node
	Name string // for display; not always unique

	Addresses []string // its IP addresses, for Target.Except

	Roles     []string
	Slots     int
	Busy      int // slots in use, as last announced by gossip
	Available bool
	Reason    string          // one word on why the node can't run any task, if it has detected that
	Others    float64         // the share of the CPUs that other programs use; above 1 if they overload the host
	Data      json.RawMessage // the node's data, set by the user
	Facts     json.RawMessage // facts about the host, detected by its agent

	// Known is false until the node's description has been fetched, which provides Data, Facts
	// and all the fields below.
	Known        bool
	Kinds        []tasks.Kind
	Functions    []string
	Interpreters []string
	Pythons      []string        // the Python versions in its PATH, such as "3.12"; empty if unknown
	Ships        string          // the Platform of the shipped programs that it runs, if any; see Task.Ship
	Resources    tasks.Resources // nil if the worker doesn't support resources

	Setups     bool   // the worker runs tasks with a Setup
	Images     string // the Platform of the images that it runs, or empty if it runs none
	NoImages   string // a short reason why Images is empty
	OnlyImages bool   // its policy allows programs to run only in images

	Release int  // the number of its release
	TooOld  bool // its release is too old for this pool, so it gets no tasks
}

// Beside is the resource that limits tasks with tasks.NoSlot, each of which takes one unit. Every
// worker that supports resources announces it, with 0 if its policy forbids such tasks.
const Beside = "-slots 0"

// NeedsOf returns the resources, other than slots, that a task with the given Options.Need and
// Options.Slots takes, or nil if there are none. need must be valid.
func NeedsOf(need string, slots int) tasks.Resources {
	r, _ := tasks.ParseResources(need)
	maps.DeleteFunc(r, func(_ string, n int64) bool { return n == 0 })
	if len(r) == 0 {
		r = nil
	}

	if slots == tasks.NoSlot {
		with := tasks.Resources{Beside: 1}
		with.Add(r, 1)
		return with
	}
	return r
}
