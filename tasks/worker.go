package tasks

import "encoding/json"

// Worker is for scagent's own use; programs get membership.Member from Agent.Members. It is the
// master's view of a node that runs tasks, which the agent fills in from the member list.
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
	Kinds        []Kind
	Functions    []string
	Interpreters []string
	Pythons      []string  // the Python versions in its PATH, such as "3.12"; empty if unknown
	Ships        string    // the Platform of the shipped programs that it runs, if any; see Task.Ship
	Resources    Resources // nil if the worker doesn't support resources

	Setups     bool   // the worker runs tasks with a Setup
	Images     string // the Platform of the images that it runs, or empty if it runs none
	NoImages   string // a short reason why Images is empty
	OnlyImages bool   // its policy allows programs to run only in images

	Release int  // the number of its release
	TooOld  bool // its release is too old for this pool, so it gets no tasks
}
