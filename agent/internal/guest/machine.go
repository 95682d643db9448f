package guest

import (
	"time"

	"github.com/scagent/scagent/tasks/exec/process"
)

// contendedCPUs is how many CPUs other programs must be using before they are considered to be
// competing with the tasks.
const contendedCPUs = 0.25

// times is a snapshot of cumulative CPU times. Only the difference between two snapshots is
// meaningful.
type times struct {
	cpus      int
	all, busy time.Duration // summed over all of the host's CPUs
	own       time.Duration // used by the agent and its tasks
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

// Machine implements Host by measuring the real machine. It isn't safe for concurrent use.
type Machine struct {
	Nets      *process.Nets // tracks the tasks' processes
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

// readOthers returns the share of the CPUs that other programs have used since the last call, or 0
// if it is unknown.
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

	// The tasks' CPU time can't be measured fully here, so assume that each busy slot uses one CPU.
	return max(0, others-float64(m.BusySlots())/float64(now.cpus))
}
