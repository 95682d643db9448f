package process

import (
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/internal/proctable"
)

// finder returns the processes that a filter selects. They may be dead.
type finder func(*filter) []int

// findAll searches all processes, which takes about 20 µs for each.
func findAll(f *filter) (found []int) {
	for p := range proctable.All() {
		if f.matches(newSubject(p.PID)) {
			found = append(found, p.PID)
		}
	}
	return found
}

// find is the finder for the processes of the program.
func (c *claimant) find(f *filter) []int { return c.findExcept(0, f) }

// findExcept returns the processes that f selects among those started after the program, leaving
// out the pid except. To save time, it reads only processes that belong to the program, or that no
// search has met yet.
func (c *claimant) findExcept(except int, f *filter) (found []int) {
	newer, _ := proctable.Since(c.start) // if the list is incomplete, the cgroup and the group are still killed
	for p := range newer {
		if p.PID != except && c.mayOwn(p, f) && f.matches(newSubject(p.PID)) {
			found = append(found, p.PID)
		}
	}
	return found
}

// mayOwn is a quick check of whether f, a filter for this program, could select p.
func (c *claimant) mayOwn(p *proctable.Process, f *filter) bool {
	// Skip the main process of another program that is just starting, because reading it would wait
	// for its exec.
	if f.pool != "" && p.Claim() == nil && !isMain(p.PID) && startedHere(p.PID) {
		return false
	}

	claim := claimOf(p)
	switch {
	case claim == nil:
		return true
	case len(claim.Programs) == 0:
		return f.selectsChildren()
	}
	return slices.Contains(claim.Programs, &c.program)
}

// others returns the task's running processes, apart from the main one. alone is true only if the
// search found no other process at all, not even a dead one, since a dead process may have left a
// child that the search missed.
func (p *proc) others() (running []int, alone bool) {
	found := p.tracking.cgroup.processes()
	if f := p.filter(); !f.empty() {
		found = append(found, p.claimant.findExcept(p.pid, f)...)
	}

	found = slices.DeleteFunc(found, func(pid int) bool { return pid == p.pid })
	alone = len(found) == 0
	return slices.DeleteFunc(found, func(pid int) bool { return dead(&os.Process{Pid: pid}) }), alone
}

// noteGroup records in p.killed the names of those pids that will die when the process group is
// killed. In an image, all of them will.
func (p *proc) noteGroup(pids []int) {
	for _, pid := range pids {
		if group, err := unix.Getpgid(pid); err == nil && (group == p.pid || p.init != nil) {
			p.killed = append(p.killed, programOf(pid))
		}
	}
}

// parsePIDs converts words to pids, skipping any that aren't numbers.
func parsePIDs(words []string) (pids []int) {
	for _, word := range words {
		if pid, err := strconv.Atoi(word); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}
