package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/time/rate"
)

const (
	// sessionInterval is a little more than the time that the kernel requires between two changes of any
	// autogroup, if the caller lacks CAP_SYS_ADMIN.
	sessionInterval = 110 * time.Millisecond
	// sessionTries is the most retries of a change to one session. After that, LowerNewSessions
	// starts over.
	sessionTries = 40
)

// sessions lowers the nice values of autogroups, see sched(7). The kernel divides the processor among the sessions first,
// so the nice value of a process counts only within its session.
type sessions struct {
	own   string        // the name of the agent's autogroup, which keeps its priority
	turns *rate.Limiter // spaces out the starts of programs

	limited   atomic.Bool // the kernel has rejected a change because of its rate
	contended atomic.Bool // other programs want the processor

	closed  chan struct{}
	retries sync.WaitGroup
}

// openSessions prepares to lower the priority of sessions. It returns nil if the kernel's
// autogroups are missing or disabled.
func openSessions() *sessions {
	enabled, _ := os.ReadFile("/proc/sys/kernel/sched_autogroup_enabled")
	if strings.TrimSpace(string(enabled)) != "1" {
		return nil
	}

	own, _ := autogroupOf(os.Getpid())
	return &sessions{own: own, turns: rate.NewLimiter(rate.Every(sessionInterval), 1), closed: make(chan struct{})}
}

// autogroupOf returns the name and the nice value of the autogroup of a process. The name is empty if it has none.
func autogroupOf(pid int) (name string, nice int) {
	b, _ := readProc(pid, "autogroup")
	fmt.Sscanf(string(b), "%s nice %d", &name, &nice)
	return name, nice
}

// awaitTurn delays the start of a program until the kernel will allow another change to an
// autogroup. Without this, a series of short programs would run at the normal priority of a new
// session. It waits only while other programs want the processor and the kernel is known to limit
// the rate of changes.
func (s *sessions) awaitTurn(ctx context.Context, kill <-chan struct{}) {
	if !s.limited.Load() || !s.contended.Load() {
		return
	}

	select {
	case <-time.After(s.turns.Reserve().Delay()):
	case <-ctx.Done():
	case <-kill:
	}
}

// lower gives the lowest priority to the session of a process. If the kernel limits the rate, it retries in the background.
func (s *sessions) lower(pid int) {
	file, err := openAutogroup(pid)
	if err != nil {
		return
	}

	// A program is in the agent's session for a moment after its fork.
	if name, nice := autogroupOf(pid); name == "" || name == s.own || nice == lowestNice {
		file.Close()
		return
	}

	if again := writeLowestNice(file); !again {
		file.Close()
		return
	}

	s.limited.Store(true)
	s.retries.Go(func() { s.retry(file) })
}

// retry repeats the change of an autogroup until it succeeds or the process has ended, at most
// sessionTries times. It closes the file.
func (s *sessions) retry(file *os.File) {
	defer file.Close()

	for range sessionTries {
		select {
		case <-time.After(sessionInterval):
		case <-s.closed:
			return
		}

		if again := writeLowestNice(file); !again {
			return
		}
	}
}

// openAutogroup opens the autogroup file of a process for writing. The file keeps referring to that
// process even if the pid is reused.
func openAutogroup(pid int) (*os.File, error) {
	return os.OpenFile("/proc/"+strconv.Itoa(pid)+"/autogroup", os.O_WRONLY, 0)
}

// writeLowestNice changes an autogroup, and reports whether that has to be tried again later.
func writeLowestNice(file *os.File) (again bool) {
	// Package os would wait for the file to become writable after EAGAIN.
	_, err := unix.Write(int(file.Fd()), []byte(strconv.Itoa(lowestNice)))
	return errors.Is(err, unix.EAGAIN)
}

func (s *sessions) close() {
	close(s.closed)
	s.retries.Wait()
}
