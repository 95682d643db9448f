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

// guest lowers the priority of the programs of an agent. A nil *guest lowers nothing.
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
		runtime.LockOSThread() // without an unlock, because this thread executes or starts the program
	}

	// This is the first try for the session. It is in time for the first instruction.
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
	os.WriteFile(dir+"/oom_score_adj", []byte(firstVictim), 0) // an error: there is no /proc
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

		// A program of the user, such as a server, may have started a process with the marks of a task.
		leaderHasEnded := unix.Kill(leader, 0) == unix.ESRCH
		if leaderHasEnded || slices.Contains(running, leader) {
			n.guest.sessions.lower(pid)
		}
	}
}

// CPUTime returns the processor time that this process and its tasks have used, and whether that includes the running tasks.
// Without cgroups, the time decreases when a process ends that has lost its parent.
func (n *Nets) CPUTime() (used time.Duration, complete bool) {
	used = usageOf(unix.RUSAGE_SELF)
	if n.cgroups != nil {
		return used + n.cgroups.cpuTime(), true
	}

	for _, pid := range n.running() {
		stat := statOf(pid)
		for _, field := range stat[statUserTime : statChildSystemTime+1] {
			ticks, _ := strconv.ParseInt(field, 10, 64) // an error: it has ended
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
