package tasks

import "encoding/json"

// Worker describes a node that runs tasks to a master. The owner of the master
// fills it from the list of members.
type Worker struct {
	ID   string // node id, constant through restarts
	Boot string // changes at each start
	Name string // for people; not always unique

	Roles     []string
	Slots     int
	Busy      int // slots in use, as last announced by gossip
	Available bool
	Reason    string          // one word: why the node cannot run any task, if it has detected that
	Others    float64         // share of the CPUs that is busy with other work than tasks, from 0 to 1
	Data      json.RawMessage // set by the user
	Facts     json.RawMessage // found by the agent

	// Known is false until the document (Data, Facts, Kinds, Functions,
	// Interpreters, Resources) has been fetched.
	Known        bool
	Kinds        []Kind
	Functions    []string
	Interpreters []string
	Pythons      []string  // the versions of Python in its PATH, such as "3.12"; empty: not known
	Ships        string    // the Platform of the programs that it runs, see Task.Ship; empty: none
	Resources    Resources // nil for a worker that does not know them

	Setups     bool   // it runs tasks with a Setup
	Images     string // the Platform of the images that it runs; empty: none
	NoImages   string // why Images is empty, in a few words; empty for a worker that does not know images
	OnlyImages bool   // its policy lets no program run outside an image

	Checkpoints bool // it runs tasks with a Checkpoint

	Release uint8 // the number of its release of scagent; 0 before release 6
}
