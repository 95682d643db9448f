package guest

import (
	"time"

	"github.com/scagent/scagent/tasks/exec/process"
)

// contendedCPUs is how many processors other programs must use until they count as wanting the processor.
const contendedCPUs = 0.25

// times are processor times since some start.
type times struct {
	cpus      int
	all, busy time.Duration // of all processors of the host together
	own       time.Duration // of the agent and its tasks
}

// othersSince returns the share of the processors that other programs have used.
func (t times) othersSince(before times) float64 {
	all := t.all - before.all
	if all <= 0 {
		return 0
	}

	others := t.busy - before.busy - max(0, t.own-before.own)
	return max(0, others.Seconds()/all.Seconds())
}

// Machine is the Host of a real agent. It belongs to one goroutine.
type Machine struct {
	Nets      *process.Nets // of the tasks
	BusySlots func() int

	last times // zero before the first reading
}

// ReadHost measures the host. It also adapts the priority of the tasks to the result.
func (m *Machine) ReadHost() Reading {
	others := m.readOthers()
	m.Nets.SetContended(others*float64(m.last.cpus) > contendedCPUs)
	m.Nets.LowerNewSessions()

	return Reading{OnBattery: onBattery(), Others: others}
}

// readOthers returns the share of other programs since the last call, or 0 if it is not known.
func (m *Machine) readOthers() float64 {
	now, err := hostTimes()
	if err != nil {
		return 0
	}

	var complete bool
	now.own, complete = m.Nets.CPUTime()

	before := m.last
	m.last = now
	if before.cpus == 0 {
		return 0
	}

	others := now.othersSince(before)
	if complete {
		return others
	}

	// Where the tasks cannot be measured, each counts as one processor.
	return max(0, others-float64(m.BusySlots())/float64(now.cpus))
}
