package process

import (
	"context"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/internal/proctable"
)

// orphanWait is how long after the death of a child the search for dead orphans begins, so
// that one search finds several.
const orphanWait = 250 * time.Millisecond

// mains records the main processes of the running tasks of all agents in this process, so that they
// aren't reaped as orphans.
var mains struct {
	starting sync.RWMutex // read-locked during each start, until the pid is in started
	started  sync.Map     // the pids that haven't been reaped yet
}

// ReapOrphans reaps orphans until ctx ends, for an agent without Nets.
func ReapOrphans(ctx context.Context) { reapOrphans(ctx, func(int) bool { return false }) }

// getsOrphans reports whether this process adopts processes whose parents have died. The kernel
// gives orphans to process 1, which in a container may be the agent, or to a child subreaper.
func getsOrphans() bool {
	if os.Getpid() == 1 {
		return true
	}

	var subreaper int32
	err := unix.Prctl(unix.PR_GET_CHILD_SUBREAPER, uintptr(unsafe.Pointer(&subreaper)), 0, 0, 0)
	return err == nil && subreaper != 0
}

// reapOrphans reaps orphans soon after they die, until ctx ends, and then one last time. It returns
// at once unless this process adopts orphans.
//
// Children that this process started with package os or os/exec are left alone, because something
// else waits for them. Before Linux 5.4 they cannot be told from orphans (see awaited), so only the
// orphans of tasks are reaped there. ofTask reports whether a process, which may be dead, belongs
// to a task.
func reapOrphans(ctx context.Context, ofTask func(pid int) bool) {
	if !getsOrphans() {
		return
	}

	died := make(chan os.Signal, 1)
	signal.Notify(died, unix.SIGCHLD)
	defer signal.Stop(died)

	for last := false; !last; {
		select {
		case <-ctx.Done():
		case <-died:
		}

		select {
		case <-ctx.Done():
			last = true
		case <-time.After(orphanWait):
		}

		reapDead(ofTask)
	}
}

func reapDead(ofTask func(pid int) bool) {
	// Most signals come from main processes, which are reaped by now.
	if !hasWaitableChild(unix.P_ALL, 0) {
		return
	}

	dead := slices.DeleteFunc(proctable.PIDs(), func(pid int) bool {
		return !hasWaitableChild(unix.P_PID, pid) || statOf(pid)[statState] != "Z" // a traced child may only have stopped
	})

	mains.starting.Lock() // wait for starts in progress, so that their pids are in started
	dead = slices.DeleteFunc(dead, isMain)
	mains.starting.Unlock()
	if len(dead) == 0 {
		return
	}

	own, known := awaited() // after the search, so that children started meanwhile are included
	for _, pid := range dead {
		if !own[pid] && (known || ofTask(pid)) {
			unix.Wait4(pid, nil, unix.WNOHANG, nil)
		}
	}
}

// hasWaitableChild reports whether waitid(2) has a state change to report for a child process. It
// reaps nothing.
func hasWaitableChild(idType, id int) bool {
	var info unix.Siginfo
	err := unix.Waitid(idType, id, &info, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil)
	return err == nil && info.Signo != 0
}

// awaited returns the children that package os will wait for. It recognizes them by their pidfds,
// which package os opens for each child and closes after Wait. known is false if package os uses no
// pidfds, as before Linux 5.4.
func awaited() (pids map[int]bool, known bool) {
	self := os.Getpid()
	if p, err := os.FindProcess(self); err == nil { // opens a pidfd too, if package os uses them
		defer p.Release()
	}

	files, _ := filepath.Glob("/proc/self/fd/*")
	pids = map[int]bool{}
	for _, file := range files {
		if to, _ := os.Readlink(file); strings.Contains(to, "pidfd") {
			for _, f := range fieldsOf(self, "fdinfo/"+filepath.Base(file), "Pid:") {
				pid, _ := strconv.Atoi(f)
				pids[pid] = true
			}
		}
	}

	return pids, pids[self]
}

// startMain starts the main process of a task, which reapOrphans leaves alone until forgetMain.
func startMain(path string, argv []string, attr *syscall.ProcAttr, l *Limits, b brand) (int, error) {
	mains.starting.RLock()
	defer mains.starting.RUnlock()

	pid, err := startLimited(path, argv, attr, l, b)
	if err == nil {
		mains.started.Store(pid, true)
	}
	return pid, err
}

// isMain reports whether a process is the main process of a task.
func isMain(pid int) bool {
	_, main := mains.started.Load(pid)
	return main
}

// startedHere reports whether pid is certainly a child that this process started, rather than an
// adopted orphan. It recognizes a task's main process from the fork on, whereas isMain does so only
// after the exec.
func startedHere(pid int) bool {
	err := unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil)
	return err == nil && !getsOrphans()
}

// forgetMain removes a main process that was reaped.
func forgetMain(pid int) { mains.started.Delete(pid) }

// contains reports whether a process, which may be dead, belongs to one of this agent's tasks,
// judging by its cgroup or brand.
func (n *Nets) contains(pid int) bool {
	if n.cgroups != nil {
		return strings.Contains(cgroupOf(pid), poolOf(n.cgroups.dir))
	}

	f := n.brood.filter()
	f.marks = nil // a dead process has no environment
	f.otherMark = nil
	return f.matches(newSubject(pid))
}
