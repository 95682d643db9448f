//go:build unix

package process

import (
	"cmp"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/membership/backoff"
)

// groupPauses are the intervals at which awaitStoppedGroup checks whether the process group still
// runs.
var groupPauses = backoff.Pauses{First: time.Millisecond, Max: 100 * time.Millisecond}

// signalGroup asks the processes of the group to end.
func (p *proc) signalGroup(sig syscall.Signal) {
	unix.Kill(-p.pid, sig)
	if sig == unix.SIGTERM && p.s.Terminal != nil {
		unix.Kill(-p.pid, unix.SIGHUP) // an interactive shell ignores SIGTERM
	}
	unix.Kill(-p.pid, unix.SIGCONT) // a process that is suspended cannot handle the signal

	if sig == unix.SIGTERM {
		p.termSent = time.Now()
	}
}

// awaitStoppedGroup gives the rest of a stopped program's process group the remainder of the grace
// period, after the main process has exited. This matters because a shell exits at the signal,
// while the program that it started may still be saving its state.
func (p *proc) awaitStoppedGroup() {
	if !p.s.GraceForGroup || p.ex.Stopped == 0 {
		return
	}

	// Send SIGTERM now if only SIGINT was sent. A shell's background jobs ignore SIGINT, and would
	// use up the whole grace period.
	if p.termSent.IsZero() {
		p.signalGroup(unix.SIGTERM)
	}

	over := time.After(cmp.Or(p.s.Grace, DefaultGrace) - time.Since(p.termSent))
	for wait := groupPauses.First; p.groupRuns(); wait = groupPauses.Next(wait) {
		select {
		case <-time.After(wait):
		case <-over:
			p.s.announceSignal(Killing)
			return
		case <-p.s.Kill:
			p.s.announceSignal(Killing)
			return
		}
	}
}

// groupRuns reports whether a process of the group runs besides the main one.
func (p *proc) groupRuns() bool {
	running, _ := p.others()
	return slices.ContainsFunc(running, func(pid int) bool {
		group, err := unix.Getpgid(pid)
		return err == nil && group == p.program()
	})
}
