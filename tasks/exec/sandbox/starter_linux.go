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

// This file is the agent's side of the starters.

// ErrNotStarted is wrapped by all errors of StartQuickly. The caller then uses Start, which explains a failure.
var ErrNotStarted = errors.New("no starter has started the program")

// starter is a lasting helper process. It serves one start at a time, so one that hangs delays no other.
type starter struct {
	process   *os.Process
	socket    *os.File
	ended     chan struct{}
	inherited string // see inheritance
}

// starterWait bounds the wait for a starter, which may be stopped.
const starterWait = 3 * time.Second

var starters struct {
	sync.Mutex // guards the fields below
	idle       []*starter
	busy       int
}

// maxStarters bounds their memory. A start takes about a millisecond, so few overlap.
func maxStarters() int { return min(2*runtime.GOMAXPROCS(0), 8) }

// StartQuickly is Start for a Box without HasInit, by a starter. It ignores Request.Spawn. The program is a child of this process.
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

// canUseStarters is false without clone3(2), and where the system calls for users have only 16 bits.
func canUseStarters() bool {
	_, _, errno := unix.RawSyscall(unix.SYS_CLONE3, 0, 0, 0)
	return errno == unix.EINVAL && strconv.IntSize == 64
}

// inheritance describes what a child gets from this process, and what renice, ionice, chrt, taskset and prlimit can change.
func inheritance() string {
	const ofProcess = 1 // IOPRIO_WHO_PROCESS
	self := os.Getpid()

	// A value that cannot be read stays the same.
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

// reserveStarter counts one more as busy. It returns nil if the caller must start that one.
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
		unix.SetsockoptTimeval(pair[0], unix.SOL_SOCKET, option, &wait) // the arguments are valid
	}

	cmd.Env = []string{"GOMAXPROCS=1", starterVariable + "=1"}
	cmd.Dir = "/"
	cmd.ExtraFiles = []*os.File{theirs}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // ^C in the agent's terminal must not reach it

	// It stays among the mounts of the host, so each program gets a current copy of them.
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
	s.process.Kill() // an error: it has ended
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
