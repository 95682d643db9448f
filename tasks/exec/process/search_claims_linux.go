package process

import (
	"slices"
	"strings"
	"sync"

	"github.com/scagent/scagent/tasks/exec/internal/proctable"
)

// claimant represents a running program in the searches for processes, which all programs share.
//
// Run searches when the main process has exited, and before it kills. It examines only processes
// that are newer than the program, which package proctable can list. The first search that meets a
// process records which program owns it (a claim), so that the searches of other programs can skip
// it. A process that belongs to no program is read again only after it has run.
type claimant struct {
	program proctable.Program
	start   proctable.Moment // all of its processes started after this moment

	cgroup string  // constant; the end of its cgroup's path, or empty if it has no cgroup
	filter *filter // constant; selects by its brand and marks, in any cgroup
	pid    int     // its main process; 0 before the start
}

// claimants are the running programs of all agents in this process.
var claimants = struct {
	mu     sync.Mutex
	all    []*claimant // replaced on each change, so a search needs no copy
	byMain map[int]*claimant
}{byMain: map[int]*claimant{}}

// newClaimant registers a program that is about to start. The caller must call end.
func newClaimant(marks []string, t *tracking) *claimant {
	c := &claimant{filter: newFilter(marks, t.brand)}
	if t.cgroup != nil {
		dir := t.nets.cgroups.dir
		c.cgroup = poolOf(dir) + strings.TrimPrefix(t.cgroup.path, dir+"/")
	}

	claimants.mu.Lock()
	claimants.all = append(slices.Clip(claimants.all), c)
	claimants.mu.Unlock()

	// Take the start moment only after registering, so that any search which meets a newer process
	// also knows about the program.
	c.start = proctable.Now()
	return c
}

// setMain records the pid of the program's main process. The caller must reset it to 0 before
// reaping that process.
func (c *claimant) setMain(pid int) {
	claimants.mu.Lock()
	defer claimants.mu.Unlock()

	delete(claimants.byMain, c.pid)
	c.pid = pid
	if pid != 0 {
		claimants.byMain[pid] = c
	}
}

// end unregisters the program. It must be called before the program's cgroup and brand are
// released.
func (c *claimant) end() {
	c.program.End()

	claimants.mu.Lock()
	defer claimants.mu.Unlock()
	claimants.all = slices.DeleteFunc(slices.Clone(claimants.all), func(each *claimant) bool { return each == c })
}

// claimOf returns the running programs that a process belongs to, or nil if it cannot tell. The
// answer is cached. A process that belongs to no program is examined again if it has run since.
func claimOf(p *proctable.Process) *proctable.Claim {
	known := p.Claim()
	if known != nil && len(known.Programs) > 0 {
		return known
	}

	cpuTime, hasCPUTime := proctable.CPUTime(p.PID)
	if known != nil && hasCPUTime && known.CPUTime == cpuTime {
		return known
	}

	failures := failedReads.Load()
	claim := &proctable.Claim{Programs: programsOf(p.PID), CPUTime: cpuTime}
	if failedReads.Load() != failures {
		return nil
	}

	p.SetClaim(claim)
	return claim
}

// programsOf returns the running programs to which a process belongs.
func programsOf(pid int) (programs []*proctable.Program) {
	claimants.mu.Lock()
	all := claimants.all
	main := claimants.byMain[pid]
	claimants.mu.Unlock()

	if main != nil {
		return []*proctable.Program{&main.program}
	}

	s := newSubject(pid)
	for _, c := range all {
		if c.cgroup != "" && strings.HasSuffix(s.cgroup(), c.cgroup) {
			return []*proctable.Program{&c.program}
		}
	}

	for _, c := range all {
		if c.filter.matches(s) {
			programs = append(programs, &c.program)
		}
	}
	return programs
}
