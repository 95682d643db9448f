//go:build linux

package cluster

import (
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/test/chaos/nemesis"
	"github.com/scagent/scagent/test/check/histories"
)

// fault is a fault in the form of a history.
type fault struct {
	what     history.What
	peer, to string // ids
}

// words are the names in histories for the kinds of faults.
var words = map[nemesis.Kind]history.What{
	nemesis.Kill: histories.Kill,
	nemesis.Stop: histories.Pause, nemesis.Cont: histories.Pause,
	nemesis.Cut: histories.Cut, nemesis.Heal: histories.Cut,
	nemesis.Loss: histories.Loss,
	nemesis.Full: histories.Disk, nemesis.Free: histories.Disk,
	nemesis.FDs: "fds", nemesis.FDsFree: "fds",
	nemesis.Shape: "shape",
	nemesis.Sleep: "sleep", nemesis.Wake: "sleep",
	nemesis.Offline: "offline", nemesis.Online: "offline",
	nemesis.TakeBack: "takeback", nemesis.Lend: "takeback",
}

// told converts a fault, or its end, to the form of a history.
func (c *Cluster) told(f nemesis.Fault) fault {
	id := func(name string) string {
		if n := c.Node(name); n != nil && n.id != "" {
			return n.id
		}
		return name
	}
	what := words[f.Kind]
	if f.Proto != "" {
		what = history.What("no " + f.Proto) // unlike loss, this drops all packets of the protocol
	}
	return fault{what, id(f.Node), id(f.To)}
}

// begins records the start of a fault.
func (c *Cluster) begins(f nemesis.Fault) {
	t := c.told(f)
	if !c.open[t] {
		c.history.Add(history.Event{Name: histories.Fault, What: t.what, Peer: t.peer, To: t.to})
	}
	if f.Kind != nemesis.Kill {
		c.open[t] = true
	}
}

// over records the end of a fault, unless that has none.
func (c *Cluster) over(f nemesis.Fault) { c.overs(c.told(f)) }

func (c *Cluster) overs(t fault) {
	if c.open[t] {
		delete(c.open, t)
		c.history.Add(history.Event{Name: histories.FaultOver, What: t.what, Peer: t.peer, To: t.to})
	}
}
