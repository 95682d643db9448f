//go:build unix && !linux

package process

import (
	"context"
	"errors"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// kqueueRetry is the time between two tries to open a kqueue.
const kqueueRetry = 50 * time.Millisecond

// waitExit returns when a process has exited. It does not reap the process, so that the ids of
// the process and of its group are not reused yet.
func waitExit(pid int) {
	// Retry, because this process may be out of file descriptors. Returning early would make the
	// caller kill the running program.
	kq, err := unix.Kqueue()
	for err != nil {
		time.Sleep(kqueueRetry)
		kq, err = unix.Kqueue()
	}
	defer unix.Close(kq)

	var ev [1]unix.Kevent_t
	unix.SetKevent(&ev[0], pid, unix.EVFILT_PROC, unix.EV_ADD|unix.EV_ONESHOT)
	ev[0].Fflags = unix.NOTE_EXIT

	uninterrupted(func() error {
		_, err := unix.Kevent(kq, ev[:], ev[:], nil) // ESRCH: it has exited already
		return err
	})
}

func exitsWithin(int, time.Duration) bool { return false }

// blockingPipe creates a pipe that isn't registered with Go's poller.
func blockingPipe() (ends [2]int, err error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err = unix.Pipe(ends[:]); err == nil {
		unix.CloseOnExec(ends[0])
		unix.CloseOnExec(ends[1])
	}
	return ends, err
}

// memory reports the peak memory of a program. On this system it takes no samples, and uses the
// kernel's figure.
type memory struct{}

func (memory) begin()                  {}
func (memory) timer() <-chan time.Time { return nil }
func (memory) sample(int, []string)    {}
func (memory) peak(reported int64) int64 {
	if runtime.GOOS == "darwin" {
		return reported
	}
	return reported << 10
}

// startMain starts a program. This system cannot limit another process.
func startMain(path string, argv []string, attr *syscall.ProcAttr, l *Limits, _ brand) (pid int, err error) {
	if !l.none() {
		return 0, errors.New("process limits need Linux")
	}

	pid, _, err = syscall.StartProcess(path, argv, attr)
	if isForeignProgram(err) {
		return 0, unix.ENOEXEC
	}
	if err == nil && l.LowPriority {
		unix.Setpriority(unix.PRIO_PGRP, pid, lowestNice) // fails if the program has already ended
	}
	return pid, err
}

// Unbrand does nothing: only linux has brands.
func Unbrand() {}

// Kill kills the process groups of all the agent's tasks. On this system, processes that have left
// their group cannot be found.
func (b *Brood) Kill() { killGroups(b.Groups) }

// others returns the processes that run in the group besides the main one. Processes that left it cannot be found.
func (p *proc) others() (running []int, alone bool) {
	for pid := range groupMembers(p.pid) {
		if pid != p.pid {
			running = append(running, pid)
		}
	}
	return running, len(running) == 0
}

// noteGroup records in p.killed the names of those pids that are in the program's process group,
// which is about to be killed.
func (p *proc) noteGroup(pids []int) {
	members := groupMembers(p.pid)
	for _, pid := range pids {
		if name, ok := members[pid]; ok {
			p.killed = append(p.killed, name)
		}
	}
}

// Cgroups, brands, orphans and filters exist only on linux. Here they do nothing.

type cgroups struct{ dir string }

func openCgroups() (*cgroups, error)           { return nil, errors.New("cgroups: only linux has them") }
func (c *cgroups) acquireBelow(string) *cgroup { return nil }
func (c *cgroups) release(*cgroup)             {}
func (c *cgroups) noMemoryControl() error      { return errors.New("only Linux has cgroups") }
func (c *cgroups) close() error                { return nil }

type cgroup struct{}

func (g *cgroup) use(*syscall.SysProcAttr)     {}
func (g *cgroup) location() string             { return "" }
func (g *cgroup) kill() []string               { return nil }
func (g *cgroup) limitMemory(int64)            {}
func (g *cgroup) noteOutOfMemory(*Exit, int64) {}
func (g *cgroup) removed() bool                { return false }

type brand struct{}

func openBrand(string, *User) (brand, error) {
	return brand{}, errors.New("brands: only linux has them")
}
func (b brand) of(int) brand             { return b }
func (b brand) use(*syscall.SysProcAttr) {}

func reapOrphans(context.Context, func(pid int) bool) {}

func forgetMain(int) {}

func (n *Nets) contains(int) bool { return false }

type (
	filter struct{}
	finder func(filter) []int
)

func (p *proc) filter() filter      { return filter{} }
func (b *Brood) filter() filter     { return filter{} }
func (filter) kill(finder) []string { return nil }
func findAll(filter) []int          { return nil }

type claimant struct{}

func newClaimant([]string, *tracking) *claimant { return nil }
func (*claimant) setMain(int)                   {}
func (*claimant) end()                          {}
func (*claimant) find(filter) []int             { return nil }

// Only linux measures running programs.

func (p *proc) beginMeasuring()    {}
func (p *proc) measureBeforeStop() {}
func (p *proc) endMeasuring()      {}

// Boxes exist only on linux, and Run refuses them here.

type boxInit struct{}

func (p *proc) startBoxed(context.Context) error                    { return errors.ErrUnsupported }
func (p *proc) program() int                                        { return p.pid }
func (p *proc) awaitMain()                                          { waitExit(p.pid) }
func (p *proc) killInImage()                                        {}
func (p *proc) readEndInImage(*syscall.WaitStatus, *syscall.Rusage) {}
