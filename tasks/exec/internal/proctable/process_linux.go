package proctable

import (
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// forkPatience is how long an id without a process stays in the table. A fork gets its id before its process is visible.
const forkPatience = 5 * time.Second

// Process is an entry in the table. It is safe for concurrent use.
type Process struct {
	PID int // constant

	moment Moment        // constant; the update that added the entry
	added  time.Duration // constant; when the entry was added, according to Clock

	inode      uint64 // guarded by table.mu; 0: unknown
	isReplaced bool   // guarded by table.mu; a newer entry has its id

	wasSeen, isGone atomic.Bool
	claim           atomic.Pointer[Claim]

	readDir sync.Once
	dir     string
}

// Program represents one of a task's programs, from just before it starts until its processes have
// been killed.
type Program struct {
	hasEnded atomic.Bool
}

// End marks the program as ended. Its remaining processes become survivors, which every search
// examines.
func (p *Program) End() { p.hasEnded.Store(true) }

// Claim records which programs a process belongs to. It must not be changed once it is stored.
type Claim struct {
	Programs []*Program // usually one, or none

	// CPUTime is the processor time that the process had used, and matters only if Programs is
	// empty. Once the process has used more, its environment may have changed.
	CPUTime time.Duration
}

// Claim returns the latest claim, or nil.
func (p *Process) Claim() *Claim { return p.claim.Load() }

// SetClaim stores a claim for later searches.
func (p *Process) SetClaim(c *Claim) { p.claim.Store(c) }

// IsOfRunningProgram reports whether the process is known to belong to at least one program, and
// all of its programs are still running. It makes no system call.
func (p *Process) IsOfRunningProgram() bool {
	c := p.Claim()
	if c == nil {
		return false
	}

	for _, program := range c.Programs {
		if program.hasEnded.Load() {
			return false
		}
	}
	return len(c.Programs) > 0
}

// FirstDir returns the working directory that the process had at the first call, or "" if it could not be read.
func (p *Process) FirstDir() string {
	p.readDir.Do(func() { p.dir, _ = os.Readlink("/proc/" + strconv.Itoa(p.PID) + "/cwd") })
	return p.dir
}

// CPUTime returns the processor time of a process. It reports false if the kernel does not tell.
func CPUTime(pid int) (time.Duration, bool) {
	const schedulerClock = 2 // see clock_getcpuclockid(3)

	var t unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|schedulerClock), &t)
	return time.Duration(t.Nano()), err == nil
}

// exists reports whether a process with this id exists, even one that is dead but not yet reaped.
// If the process has gone, or can no longer appear, it marks the entry for removal.
func (p *Process) exists() bool {
	if p.isGone.Load() {
		return false
	}

	wasSeen := p.wasSeen.Load()
	isOverdue := Clock()-p.added > forkPatience
	if isProcess(p.PID) {
		p.wasSeen.Store(true)
		return true
	}

	if wasSeen || isOverdue {
		p.isGone.Store(true)
	}
	return false
}

// isProcess reports whether pid identifies a process. It is false for an unused id, and for the id
// of a thread other than the main thread.
func isProcess(pid int) bool {
	if !isOwnProc() {
		return inodeOf(pid) != 0
	}
	return unix.Tgkill(pid, pid, 0) != unix.ESRCH
}

// Clock returns the kernel's monotonic time. Unlike time.Now, it follows real time inside a
// synctest bubble.
func Clock() time.Duration {
	var now unix.Timespec
	unix.ClockGettime(unix.CLOCK_MONOTONIC, &now) // cannot fail for this clock
	return time.Duration(now.Nano())
}
