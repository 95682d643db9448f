//go:build unix

package process

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/tasks"
)

const (
	// goneWait bounds each wait for a killed process group to disappear. The waits double
	// from 100 µs. The group remains longer only if the kernel holds a process in a system
	// call, or if nothing on this machine reaps orphans.
	goneWait = 50 * time.Millisecond
	// busyWait bounds the wait for a program file that is still open for writing.
	busyWait = time.Second
	// waitsAfterShort is how many programs endsSoon waits for after one has ended within
	// shortProgram. It is more than 1 because, on a busy machine, some short programs take longer.
	waitsAfterShort = 8
	// maxLeft is the most program names listed in Exit.Left.
	maxLeft = 3
)

// shortProgram is how long Run may simply wait for a program to exit, before it starts to read the
// output and watch the context. A program that ends in this time needs no other goroutine to be
// started or woken. Its output stays in the pipes and is read afterwards, stdout before stderr, so
// the order between the two is lost. Only tests change this value.
var shortProgram = 3 * time.Millisecond

// finishTime is how long the other processes of a task may run on after its main process. Only tests
// change it.
var finishTime = time.Second

// proc is a started program. It belongs to the goroutine that called Run.
type proc struct {
	s        *Spec
	streams  *streams
	pid      int      // the id of the main process and of its group; reused after the process is reaped
	init     *boxInit // set if pid is a helper that stays as the program's parent (sandbox.Box.HasInit)
	tracking tracking
	claimant *claimant
	memory   memory
	ex       Exit
	termSent time.Time // when the group got SIGTERM; zero: it did not
	killed   []string  // names of programs that were killed after the main process had exited
}

// run implements Run on Unix. It starts the program, waits for its main process, ends the other
// processes, and reads the rest of the output.
func run(ctx context.Context, s *Spec) (Exit, error) {
	p := &proc{s: s}
	if err := p.startProgram(ctx); err != nil {
		s.closeStdin()
		return Exit{}, err
	}

	// A short program, such as echo, needs no goroutines: its output fits into the pipes.
	if !p.endsSoon() {
		shutDoor := s.openDoor(p.tracking.cgroup.location())
		p.beginMeasuring()
		p.streams.copyOutput()
		exited := make(chan struct{})
		go func() {
			defer close(exited)
			p.awaitMain()
		}()
		p.waitOrStop(ctx, exited)
		p.awaitStoppedGroup()
		p.endMeasuring()
		shutDoor()
	}

	p.ex.Finished = time.Now()
	if p.ex.Finished.Sub(p.ex.Started) < shortProgram {
		p.tracking.nets.shortWaits.Store(waitsAfterShort)
	}

	p.streams.closeStdin()
	p.streams.hangUp()
	alone := p.endOthers(ctx)
	p.reap()

	// A process outside of the group may still hold the output open.
	linger := cmp.Or(s.Linger, DefaultLinger) - time.Since(p.ex.Finished)
	if ended := p.streams.wait(linger); !ended {
		p.killTree()
		p.streams.cut()
	}

	stdout := &p.streams.out[stdoutStream]
	stderr := &p.streams.out[stderrStream]
	p.ex.StdoutBytes = stdout.written
	p.ex.StderrBytes = stderr.written
	p.ex.OutputCut = stdout.cut || stderr.cut

	if !alone {
		p.killTree()
	}

	p.noteLeft()
	p.tracking.cgroup.noteOutOfMemory(&p.ex, s.MemoryBytes)
	p.claimant.end()
	p.tracking.release()
	return p.ex, nil
}

// endOthers ends the other processes of the task, after the main one has exited. It returns false if
// the task ended by itself and may have left processes outside of its group.
func (p *proc) endOthers(ctx context.Context) (alone bool) {
	if p.ex.Stopped != 0 {
		p.s.announceSignal(Clearing)
		p.killAll()
		return true
	}

	alone = p.awaitOthers(ctx)
	p.s.announceSignal(Clearing)
	if !alone && p.tracking.cgroup != nil {
		p.killFound() // before killing the group, which may contain their parents
	}
	p.killGroup()
	return alone
}

// endsSoon waits up to shortProgram for the program to exit and close its output, and reports
// whether it did. It waits only if a recent program was that short, and if no goroutine has to feed
// this program's standard input.
func (p *proc) endsSoon() bool {
	waits := &p.tracking.nets.shortWaits
	if waits.Load() <= 0 || p.s.Resident || p.streams.stdin != nil {
		return false
	}
	waits.Add(-1)
	return exitsWithin(p.pid, shortProgram) && p.streams.outputEnded()
}

// awaitOthers waits until no process of the task runs besides the main one, which has exited. It
// returns false if the others have to be killed: after finishTime, or when the task is stopped.
func (p *proc) awaitOthers(ctx context.Context) bool {
	for wait := time.Millisecond; ; wait += wait / 4 {
		running, alone := p.others()
		left := finishTime - time.Since(p.ex.Finished)
		if len(running) == 0 {
			return alone
		}
		if left <= 0 {
			p.noteGroup(running)
			if p.s.BeforeClearing != nil {
				p.s.BeforeClearing(running)
			}
			return false
		}

		select {
		case <-time.After(min(wait, left)):
		case <-ctx.Done():
			return false
		case <-p.s.Kill:
			return false
		}
	}
}

// startProgram finds and starts the program. In a Box, the helper process finds it.
func (p *proc) startProgram(ctx context.Context) error {
	if p.s.Box != nil {
		return p.startBoxed(ctx)
	}

	return p.s.startFromPath(func(path string, argv []string) error {
		if err := p.start(func(attr *syscall.ProcAttr) (int, error) { return p.launch(path, argv, attr) }); err != nil {
			return startError(p.s, path, err)
		}
		return nil
	})
}

// start opens the pipes, and calls launch to start the main process.
func (p *proc) start(launch func(*syscall.ProcAttr) (pid int, err error)) error {
	streams, files, err := openStreams(p.s)
	if err != nil {
		return err
	}
	p.streams = streams

	attr := &syscall.ProcAttr{Dir: p.s.Dir, Env: p.s.Env, Files: withExtraFiles(files[:], p.s.ExtraFiles)}
	p.tracking = p.s.Nets.acquire(p.s.parentCgroup)
	p.claimant = newClaimant(p.s.Marks, &p.tracking)
	ownSession := p.leadsTerminal() || hasTerminal() || p.tracking.nets.guest.needsSession()
	p.ex.Started = time.Now()
	for {
		attr.Sys = &syscall.SysProcAttr{
			Setpgid:    !ownSession,
			Setsid:     ownSession,
			Setctty:    p.leadsTerminal(),
			Credential: p.s.User.Credential(),
		}
		p.tracking.use(attr.Sys)
		p.tracking.cgroup.limitMemory(p.s.MemoryBytes)

		// If another process has removed the cgroup, the program is started without one.
		p.pid, err = launch(attr)
		if err == nil {
			break
		}
		if dropped := p.tracking.dropLostCgroup(); !dropped {
			break
		}
	}

	streams.closeTheirs()
	if err != nil {
		p.claimant.end()
		p.tracking.release()
		streams.abort()
		return err
	}

	if !p.s.Resident {
		p.memory.begin()
	}
	p.tracking.record(p.pid)
	p.claimant.setMain(p.pid)
	p.announceTerminal()
	streams.copyStdin()
	return nil
}

// hasTerminal reports whether this process has a controlling terminal. If so, each task needs its
// own session to keep it off that terminal. Otherwise tasks normally share the agent's session,
// because Linux may divide the processor equally among sessions (sched_autogroup), and an agent
// with 200 tasks would get only 1/201 of it.
var hasTerminal = sync.OnceValue(func() bool {
	fd, err := unix.Open("/dev/tty", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC, 0)
	if err == nil {
		unix.Close(fd)
	}
	return err == nil
})

// launch starts the program at path.
func (p *proc) launch(path string, argv []string, attr *syscall.ProcAttr) (pid int, err error) {
	limits := p.limits()
	start := func() (int, error) { return startMain(path, argv, attr, &limits, p.tracking.brand) }

	pid, err = p.s.Protection.Start(func() (int, error) { return whenNotBusy(start) })
	if err == nil {
		p.tracking.nets.guest.lowerSession(pid)
	}
	return pid, err
}

// limits returns Spec.Limits, with LowPriority set if Nets.Yield has been called.
func (p *proc) limits() Limits {
	limits := p.s.Limits
	limits.LowPriority = p.tracking.nets.guest != nil
	return limits
}

// whenNotBusy repeats start while the program's file is busy. A file that was just written may still be open in a child
// process that another goroutine is starting, until that child executes its program.
func whenNotBusy(start func() (int, error)) (pid int, err error) {
	pauses := backoff.Pauses{First: time.Millisecond, Max: busyWait}
	for wait := pauses.First; ; wait = pauses.Next(wait) {
		pid, err = start()
		if !errors.Is(err, unix.ETXTBSY) || wait == pauses.Max {
			return pid, err
		}
		time.Sleep(wait)
	}
}

// waitOrStop waits until the program has exited, and stops it when ctx ends or Kill closes.
func (p *proc) waitOrStop(ctx context.Context, exited <-chan struct{}) {
	done := ctx.Done()
	kill := p.s.Kill
	var signals []syscall.Signal // still to be sent
	var next <-chan time.Time
	for {
		reason := p.ex.Stopped
		select {
		case <-exited:
			return
		case <-p.memory.timer():
			p.memory.sample(p.program(), p.s.Marks)
			continue
		case <-next:
		case <-done:
			reason = Reason(ctx)
			done = nil
			signals = signalsFor(reason)
		case <-kill:
			reason = cmp.Or(reason, tasks.StopKill)
			done = nil
			kill = nil
			signals = signalsFor(tasks.StopKill)
		}

		if p.ex.Stopped == 0 {
			p.measureBeforeStop()
		}

		select {
		case <-exited: // by itself, at the same moment
			return
		default:
		}

		p.ex.Stopped = reason
		sig := signals[0]
		signals = signals[1:]
		if sig == unix.SIGKILL {
			p.s.announceSignal(Killing)
			p.killAll()
			next = nil
			continue
		}

		p.s.announceSignal(Asking)
		p.signalGroup(sig)
		next = time.After(cmp.Or(p.s.Grace, DefaultGrace))
	}
}

// signalsFor returns the signals that stop a program for the given reason, in order. The caller
// waits for the grace period between them.
func signalsFor(reason tasks.StopReason) []syscall.Signal {
	switch reason {
	case tasks.StopInterrupt:
		return []syscall.Signal{unix.SIGINT, unix.SIGTERM, unix.SIGKILL}
	case tasks.StopKill:
		return []syscall.Signal{unix.SIGKILL}
	}
	return []syscall.Signal{unix.SIGTERM, unix.SIGKILL}
}

// killGroup kills the process group. It must not be called after the main process is reaped,
// since another group may have the id then.
func (p *proc) killGroup() { unix.Kill(-p.pid, unix.SIGKILL) }

// killTree kills processes that left the group.
func (p *proc) killTree() {
	p.killed = append(p.killed, p.tracking.cgroup.kill()...)
	p.killFound()
}

// killFound kills the processes that have the task's marks or brand. If the task has a cgroup, it
// looks only for processes that have left the cgroup.
func (p *proc) killFound() {
	p.killed = append(p.killed, p.filter().kill(p.claimant.find)...)
}

// killAll kills all processes of the task. Without a cgroup it kills the process group first,
// because the main process could otherwise keep starting new processes. With a cgroup, the main
// process dies together with the rest.
func (p *proc) killAll() {
	p.killInImage()
	if p.tracking.cgroup == nil {
		p.killGroup()
	}
	p.killTree()
	p.killGroup()
}

// noteLeft records the names of programs that were killed because the main process had exited by
// itself.
func (p *proc) noteLeft() {
	if p.ex.Stopped != 0 {
		return
	}

	slices.Sort(p.killed)
	p.ex.Left = slices.Compact(p.killed)
	if more := len(p.ex.Left) - maxLeft; more > 0 {
		p.ex.Left = append(p.ex.Left[:maxLeft], fmt.Sprintf("%d more", more))
	}
}

// reap records how the main process ended, and waits until its group, which has been
// killed, has disappeared.
func (p *proc) reap() {
	p.tracking.record(0)
	p.claimant.setMain(0)
	var ru syscall.Rusage
	ws := reapChild(p.pid, &ru)
	forgetMain(p.pid)
	p.readEndInImage(&ws, &ru)

	p.ex.Signal = SignalOf(ws)
	p.ex.Status = max(0, ws.ExitStatus())

	// Keep the figures from measureBeforeStop if they are higher, as they are when the main process
	// hasn't waited for its children.
	p.ex.User = max(p.ex.User, time.Duration(ru.Utime.Nano()))
	p.ex.System = max(p.ex.System, time.Duration(ru.Stime.Nano()))
	p.ex.MaxRSS = max(p.ex.MaxRSS, p.memory.peak(int64(ru.Maxrss)))

	pauses := backoff.Pauses{First: 100 * time.Microsecond, Max: goneWait}
	for wait := pauses.First; wait < pauses.Max; wait = pauses.Next(wait) {
		if err := unix.Kill(-p.pid, 0); err != nil {
			return
		}
		time.Sleep(wait)
	}
}

// SignalOf returns the name of the signal that ended a process, or "".
func SignalOf(ws syscall.WaitStatus) string {
	if !ws.Signaled() {
		return ""
	}
	return cmp.Or(unix.SignalName(ws.Signal()), ws.Signal().String())
}

// reapChild waits for a child process to exit, and reaps it.
func reapChild(pid int, ru *syscall.Rusage) (ws syscall.WaitStatus) {
	uninterrupted(func() error {
		_, err := syscall.Wait4(pid, &ws, 0, ru)
		return err
	})
	return ws
}

// uninterrupted repeats a system call until no signal interrupts it.
func uninterrupted(call func() error) error {
	for {
		if err := call(); err != unix.EINTR {
			return err
		}
	}
}

// openOnce returns a function that calls open until it succeeds, and from then on returns the same
// result. It tries again after an error, since a process that is out of files may get some later.
func openOnce[T any](open func() (T, error)) func() (T, error) {
	var mu sync.Mutex
	var opened bool
	var v T
	return func() (_ T, err error) {
		mu.Lock()
		defer mu.Unlock()
		if !opened {
			v, err = open()
			opened = err == nil
		}
		return v, err
	}
}
