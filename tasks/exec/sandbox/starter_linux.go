package sandbox

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/helper"
)

// This file is the agent's side of the starters, the long-lived helper processes that start
// programs in boxes without an image.

// ErrNotStarted is wrapped by every error from StartQuickly. The caller should fall back on Start,
// which gives a proper explanation if it fails too.
var ErrNotStarted = errors.New("no starter has started the program")

// starter is a long-lived helper process that mounts boxes and starts their programs. Each starter
// handles one start at a time, so a start that hangs doesn't delay others.
type starter struct {
	process   *os.Process
	socket    *os.File
	ended     chan struct{}
	inherited string // the result of inheritance when the starter was created
}

// starterWait is the timeout for each message to or from a starter, which may have been suspended.
const starterWait = 3 * time.Second

var starters struct {
	sync.Mutex // guards the fields below
	idle       []*starter
	busy       int
}

// maxStarters limits the number of starters, to save memory. A start takes about a millisecond, so
// few overlap.
func maxStarters() int { return min(2*runtime.GOMAXPROCS(0), 8) }

// StartQuickly starts a program in the Box through a starter (a long-lived helper process), which
// is faster than Start. HasInit must be false, and Request.Spawn is ignored. The program becomes a
// child of this process. Every error wraps ErrNotStarted.
func (b *Box) StartQuickly(r *Request) (pid int, err error) {
	if !canUseStarters() || len(r.Files) >= maxFiles {
		return 0, ErrNotStarted
	}

	s, err := takeStarter()
	if err == nil && s.inherited != inheritance() {
		s.release(false)
		err = errors.New("the settings of the agent have changed")
	}
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrNotStarted, err)
	}

	pid, err = s.start(b, r)
	s.release(err == nil || errors.As(err, new(*helperError)))
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrNotStarted, err)
	}
	return pid, nil
}

// canUseStarters reports whether this system supports starters. They need clone3(2) and a 64-bit
// system, because elsewhere the system calls for user ids may take only 16 bits.
func canUseStarters() bool {
	_, _, errno := unix.RawSyscall(unix.SYS_CLONE3, 0, 0, 0)
	return errno == unix.EINVAL && strconv.IntSize == 64
}

// inheritance returns a summary of the settings that a child inherits from this process, and that
// renice, ionice, chrt, taskset and prlimit can change. If the summary changes, existing starters
// are out of date.
func inheritance() string {
	const ofProcess = 1 // IOPRIO_WHO_PROCESS
	self := os.Getpid()

	// Errors are ignored, because a value that cannot be read looks the same every time.
	var processors unix.CPUSet
	unix.SchedGetaffinity(self, &processors)
	scheduling, _ := unix.SchedGetAttr(self, 0)
	diskPriority, _, _ := unix.RawSyscall(unix.SYS_IOPRIO_GET, ofProcess, uintptr(self), 0)

	text := fmt.Append(nil, processors, scheduling, diskPriority)
	for _, name := range []string{"limits", "cgroup", "oom_score_adj"} {
		value, _ := os.ReadFile("/proc/self/" + name)
		text = append(text, value...)
	}
	return string(text)
}

func takeStarter() (*starter, error) {
	s, err := reserveStarter()
	if s != nil || err != nil {
		return s, err
	}

	if s, err = newStarter(); err != nil {
		starters.Lock()
		starters.busy--
		starters.Unlock()
	}
	return s, err
}

// reserveStarter takes an idle starter and counts it as busy. If none is idle, it reserves a place
// and returns nil, and the caller must create the starter. It fails if maxStarters are busy.
func reserveStarter() (s *starter, _ error) {
	starters.Lock()
	defer starters.Unlock()

	switch last := len(starters.idle) - 1; {
	case last >= 0:
		s = starters.idle[last]
		starters.idle = starters.idle[:last]
	case starters.busy >= maxStarters():
		return nil, errors.New("all are busy")
	}

	starters.busy++
	return s, nil
}

func newStarter() (*starter, error) {
	cmd, err := helper.Command(Name)
	if err != nil {
		return nil, err
	}

	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("socketpair", err)
	}
	s := &starter{socket: os.NewFile(uintptr(pair[0]), "starter"), ended: make(chan struct{}), inherited: inheritance()}
	theirs := os.NewFile(uintptr(pair[1]), "starter")
	defer theirs.Close()

	wait := unix.NsecToTimeval(starterWait.Nanoseconds())
	for _, option := range []int{unix.SO_SNDTIMEO, unix.SO_RCVTIMEO} {
		unix.SetsockoptTimeval(pair[0], unix.SOL_SOCKET, option, &wait) // can't fail with these arguments
	}

	cmd.Env = []string{"GOMAXPROCS=1", starterVariable + "=1"}
	cmd.Dir = "/"
	cmd.ExtraFiles = []*os.File{theirs}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // ^C in the agent's terminal must not reach it

	// The starter stays in the host's mount namespace, so that each program gets an up-to-date copy
	// of the mounts.
	isolate(cmd.SysProcAttr, false)
	cmd.SysProcAttr.Cloneflags &^= unix.CLONE_NEWNS

	if err := cmd.Start(); err != nil {
		s.socket.Close()
		return nil, err
	}

	s.process = cmd.Process
	go s.awaitEnd()
	return s, nil
}

func (s *starter) awaitEnd() {
	s.process.Wait()

	starters.Lock()
	defer starters.Unlock()

	close(s.ended)
	if i := slices.Index(starters.idle, s); i >= 0 {
		starters.idle = slices.Delete(starters.idle, i, i+1)
		s.socket.Close()
	}
}

func (s *starter) release(isUsable bool) {
	if !isUsable {
		s.close()
	}

	starters.Lock()
	defer starters.Unlock()

	starters.busy--
	if isUsable {
		starters.idle = append(starters.idle, s)
	}
}

func (s *starter) close() {
	s.socket.Close()
	s.process.Kill() // fails if it has already ended
	<-s.ended
}

// EndStarters ends the idle starters. Later starts get new ones.
func EndStarters() {
	starters.Lock()
	idle := starters.idle
	starters.idle = nil
	starters.Unlock()

	for _, s := range idle {
		s.close()
	}
}

func (s *starter) start(b *Box, r *Request) (pid int, err error) {
	b.Close() // two mounts must not share an upper directory

	o, descriptors := newStartOrder(b, r)
	if err := sendAll(s.socket, o, descriptors); err != nil {
		return 0, err
	}

	var answer startAnswer
	files, err := receiveAll(s.socket, &answer)
	if err != nil {
		return 0, err
	}
	if answer.Failure != "" {
		return 0, &helperError{text: answer.Failure}
	}

	b.made = &namespaces{files: files[:1]}
	b.merged = files[1]
	gate := files[2]
	defer gate.Close()

	_, err = gate.Write([]byte{goAhead})
	if errno, _ := io.ReadAll(gate); err != nil || len(errno) > 0 {
		reapFailed(answer.Pid)
		return 0, &helperError{text: "the program was not executed"}
	}
	return answer.Pid, nil
}

func reapFailed(pid int) {
	for {
		if _, err := unix.Wait4(pid, nil, 0, nil); err != unix.EINTR {
			return
		}
	}
}
