package process

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/store/filelock"
)

const (
	// killPasses bounds how often the search for processes is repeated. A process can start
	// another one during a search, but not without end, since each that is found is stopped.
	killPasses = 100
	// killPatience bounds the wait for killed processes to die. They die at once, unless
	// the kernel holds them in a system call.
	killPatience = 2 * time.Second
	killPoll     = 100 * time.Microsecond
	// lockPatience bounds the wait until the files of a killed agent are closed. On a busy
	// machine the agent may have to wait for a CPU before it can die.
	lockPatience = 30 * time.Second
)

// Kill kills all processes that the agent's tasks started, and removes b.Cgroup, the parent of the
// tasks' cgroups. If the agent is still alive, Kill leaves that cgroup alone.
func (b *Brood) Kill() {
	if strings.HasPrefix(filepath.Base(b.Cgroup), cgroupPrefix) {
		if lock := awaitLock(b.Cgroup); lock != nil {
			removeCgroup(b.Cgroup) // fails if a process is stuck in the kernel
			lock.Close()
		}
	}

	killGroups(b.Groups)
	b.filter().kill(findAll)
}

// awaitLock locks the cgroup of a killed agent. The kernel closes the agent's files in no certain
// order, so awaitLock waits until the agent's own lock is gone. It returns nil if the agent stays
// alive.
func awaitLock(dir string) *os.File {
	for end := time.Now().Add(lockPatience); ; time.Sleep(time.Millisecond) {
		lock, err := lockDir(dir)
		if err == nil {
			return lock
		}
		if !errors.Is(err, filelock.ErrLocked) || time.Now().After(end) {
			return nil
		}
	}
}

// kill kills the selected processes except this one, until a search finds no more, and
// waits for their death. It returns the names of their programs.
func (f *filter) kill(find finder) (names []string) {
	if f.empty() {
		return nil
	}

	for range killPasses {
		caught := f.suspend(find)
		for pid, p := range caught {
			names = append(names, programOf(pid))
			p.Signal(unix.SIGKILL)
		}

		end := time.Now().Add(killPatience)
		stuck := false
		for _, p := range caught {
			for !stuck && !dead(p) {
				time.Sleep(killPoll)
				stuck = time.Now().After(end)
			}
			p.Release()
		}

		if len(caught) == 0 || stuck {
			break
		}
	}
	return names
}

// suspend suspends the selected processes, until a search finds no more that run. Killing them
// one by one would give the others time to start new ones.
func (f *filter) suspend(find finder) map[int]*os.Process {
	caught := make(map[int]*os.Process)
	gone := make(map[int]bool)
	f.caught = caught

	for range killPasses {
		more := false
		for _, pid := range find(f) {
			if p := caught[pid]; p != nil {
				if !dead(p) {
					continue
				}
				p.Release()
				delete(caught, pid)
			}

			if pid == os.Getpid() {
				continue
			}

			p, _ := os.FindProcess(pid) // never fails on Unix
			if stopped := f.stopIfSelected(p); !stopped {
				// The process may have left a child behind, so search again. Do that only once per
				// pid, because searches keep finding a dead process until it is reaped.
				more = more || !gone[pid]
				gone[pid] = true
				p.Release()
				continue
			}

			caught[pid] = p
			more = true
		}

		if !more {
			break
		}
	}
	return caught
}

// stopIfSelected suspends p if it still matches the filter, and reports whether it did. The second
// check is needed because the pid may have been reused between the search and the opening of p.
func (f *filter) stopIfSelected(p *os.Process) bool {
	if dead(p) || !f.matches(newSubject(p.Pid)) {
		return false
	}
	return p.Signal(unix.SIGSTOP) == nil
}

// dead reports whether all threads of a process have ended. If the agent can open no more files,
// dead reports false until the process is reaped.
func dead(p *os.Process) bool {
	stat := statOf(p.Pid)
	exited := stat[statState] == "Z" || stat[statState] == "X"
	if exited && stat[statThreads] == "1" {
		return true
	}

	err := p.Signal(syscall.Signal(0))
	return errors.Is(err, os.ErrProcessDone)
}
