package nemesis

import (
	"fmt"
	"time"

	"github.com/scagent/scagent/test/chaos/fabric"
)

// Kind is a kind of fault, or of its end.
type Kind string

// The kinds. Fault events in histories use the same words.
const (
	Kill    Kind = "kill"    // kill the agent of a node with signal 9
	Start   Kind = "start"   // start it again
	Stop    Kind = "stop"    // pause the agent
	Cont    Kind = "cont"    // continue it
	Cut     Kind = "cut"     // drop all packets from Node to To
	Heal    Kind = "heal"    // deliver them again
	Loss    Kind = "loss"    // drop Percent of the packets to the node; with Proto, only of UDP or TCP
	Full    Kind = "full"    // fill the disk of a node
	Free    Kind = "free"    // free it again
	FDs     Kind = "fds"     // prevent the agent of a node from opening files
	FDsFree Kind = "fdsfree" // allow it again
	Shape   Kind = "shape"   // apply Policy to packets from Node to To, in the switch

	Sleep    Kind = "sleep"    // freeze all processes of a host, and drop its packets
	Wake     Kind = "wake"     // end that
	Offline  Kind = "offline"  // drop all packets from and to a host
	Online   Kind = "online"   // deliver them again
	TakeBack Kind = "takeback" // the user of a worker's host stops its tasks: available -now off
	Lend     Kind = "lend"     // the worker is available again
)

// Fault is a fault, or the end of one.
type Fault struct {
	Kind    Kind
	Node    string
	To      string
	Proto   string // of Loss: udp, tcp, or empty for all packets
	Percent float64
	Policy  fabric.Policy
}

func (f Fault) String() string {
	s := fmt.Sprintf("%s %s", f.Kind, f.Node)
	if f.To != "" {
		s += " to " + f.To
	}
	switch f.Kind {
	case Loss:
		s += fmt.Sprintf(" %g%%", f.Percent)
		if f.Proto != "" {
			s += " of " + f.Proto
		}
	case Shape:
		p := f.Policy
		s += fmt.Sprintf(" delay=%v±%v reorder=%g%% duplicate=%g%% corrupt=%g%%", p.Delay, p.Jitter, p.ReorderPercent, p.DuplicatePercent, p.CorruptPercent)
	}
	return s
}

// Step is a fault with its time since the start of the schedule.
type Step struct {
	At time.Duration
	Fault
}

func (s Step) String() string { return fmt.Sprintf("%8.3fs %s", s.At.Seconds(), s.Fault) }

// Nodes are the names of a cluster's nodes.
type Nodes struct {
	All     []string // may be cut off and lose packets
	Victims []string // nodes whose agents and disks may have faults too
	Workers []string // may be taken back
}
