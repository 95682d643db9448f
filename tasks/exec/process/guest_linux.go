package process

import (
	"context"
	"log/slog"
	"os"
	"runtime"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// The priorities of a guest's programs.
const (
	lowestNice  = 19
	idleIOClass = 3 << 13 // IOPRIO_CLASS_IDLE, see ioprio_set(2)
	ioprioOfPID = 1       // IOPRIO_WHO_PROCESS
	firstVictim = "1000"  // the largest oom_score_adj
)

// clockTick is the unit of the times in /proc.
const clockTick = 10 * time.Millisecond

// guest lowers the priority of the programs that an agent starts, so that they yield to the host's
// other work. A nil *guest lowers nothing.
//
// After Nets.Yield, programs get nice 19, the idle I/O class and the largest oom_score_adj, in the
// same way as they get their limits. A nice value matters only within a scheduling group, so the
// group has to yield too:
//
//   - With the cgroup cpu controller, the tasks' cgroup gets the lowest weight. That only makes it
//     yield to the agent, so Yield warns if no cgroup above it has a low weight.
//   - With autogroups, each program gets its own session, with nice 19. The agent's session keeps
//     its priority. Without CAP_SYS_ADMIN the kernel allows ten such changes a second, so programs
//     start at that rate while other programs want the processor.
//
// Other Unix systems set nice 19 just after the start, and Windows uses its idle priority class.
type guest struct {
	sessions *sessions // nil: the kernel does not divide the processor among sessions
}

// Yield gives all further programs the lowest priority. It must be called before the first Run.
func (n *Nets) Yield(logger *slog.Logger) {
	n.guest = &guest{}
	n.cgroups.lowerWeights()

	var weights []int
	if base, err := baseCgroup(); err == nil {
		weights = cpuWeights(base)
	}

	switch {
	case len(weights) == 0:
		n.guest.sessions = openSessions()
	case !hasLowWeight(weights):
		logger.Warn("process: the agent's cgroup has a normal CPU weight, so tasks may slow down other programs; " +
			"hint: use \"scagent install -guest\", or start the agent with: systemd-run --user --scope --slice=-.slice -p CPUWeight=5")
	}
}

// needsSession reports whether each program needs a session of its own.
func (g *guest) needsSession() bool { return g != nil && g.sessions != nil }

// awaitTurn waits until the next program may start, see sessions.awaitTurn.
func (g *guest) awaitTurn(ctx context.Context, kill <-chan struct{}) {
	if g.needsSession() {
		g.sessions.awaitTurn(ctx, kill)
	}
}

// lowerSession gives the lowest priority to the session of a program that has just started.
func (g *guest) lowerSession(pid int) {
	if g.needsSession() {
		g.sessions.lower(pid)
	}
}

func (g *guest) close() {
	if g.needsSession() {
		g.sessions.close()
	}
}

// lowerPriority gives the lowest priorities to a process that has one thread, or for pid 0 to the calling thread.
// Child processes inherit them. Only the nice value is required: sandboxes and kernels may lack the others.
func lowerPriority(pid int) error {
	if pid == 0 {
		runtime.LockOSThread() // never unlocked, because this thread must execute or start the program
	}

	// Try once to lower the session too, before the program's first instruction. If the kernel
	// refuses, lowerSession retries.
	if leader, _ := unix.Getsid(pid); pid != 0 && leader == pid {
		if file, err := openAutogroup(pid); err == nil {
			writeLowestNice(file)
			file.Close()
		}
	}

	preferAsVictim(pid)
	unix.Syscall(unix.SYS_IOPRIO_SET, ioprioOfPID, uintptr(pid), idleIOClass)
	return os.NewSyscallError("setpriority", unix.Setpriority(unix.PRIO_PROCESS, pid, lowestNice))
}

// preferAsVictim makes the kernel kill a process first when memory is short. Pid 0 is this process.
func preferAsVictim(pid int) {
	dir := "/proc/self"
	if pid != 0 {
		dir = "/proc/" + strconv.Itoa(pid)
	}
	os.WriteFile(dir+"/oom_score_adj", []byte(firstVictim), 0) // fails if there is no /proc
}

// SetContended tells a guest whether other programs want the processor.
func (n *Nets) SetContended(contended bool) {
	if n.guest.needsSession() {
		n.guest.sessions.contended.Store(contended)
	}
}

// LowerNewSessions gives the lowest priority to sessions that the tasks of a guest have opened themselves.
func (n *Nets) LowerNewSessions() {
	if !n.guest.needsSession() {
		return
	}

	running := n.running()
	seen := map[int]bool{}
	for _, pid := range running {
		leader, err := unix.Getsid(pid)
		if err != nil || leader == 0 || seen[leader] {
			continue
		}
		seen[leader] = true

		// Lower a session only if its leader belongs to a task or has ended. One of the user's own
		// programs, such as a server, may have started a process with a task's marks.
		leaderHasEnded := unix.Kill(leader, 0) == unix.ESRCH
		if leaderHasEnded || slices.Contains(running, leader) {
			n.guest.sessions.lower(pid)
		}
	}
}

// CPUTime returns the processor time that this process and its tasks have used. complete reports
// whether running tasks are included, which on Linux they always are. Without cgroups, the total
// drops when an orphaned process ends.
func (n *Nets) CPUTime() (used time.Duration, complete bool) {
	used = usageOf(unix.RUSAGE_SELF)
	if n.cgroups != nil {
		return used + n.cgroups.cpuTime(), true
	}

	for _, pid := range n.running() {
		stat := statOf(pid)
		for _, field := range stat[statUserTime : statChildSystemTime+1] {
			ticks, _ := strconv.ParseInt(field, 10, 64) // fails if the process has ended
			used += time.Duration(ticks) * clockTick
		}
	}
	return used + usageOf(unix.RUSAGE_CHILDREN), true
}

// running returns the processes of all tasks.
func (n *Nets) running() []int {
	if n.cgroups != nil {
		return n.cgroups.processes()
	}
	if !hasMains() {
		return nil
	}
	return findAll(n.brood.filter())
}

// hasMains reports whether the main process of any task runs.
func hasMains() (found bool) {
	mains.started.Range(func(_, _ any) bool {
		found = true
		return false
	})
	return found
}
