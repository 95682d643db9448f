package sandbox

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/helper"
)

// This file is the agent's side of the starters.

// ErrNotStarted is wrapped by the errors of StartQuickly after which no program runs. The caller then uses Start, which explains a failure.
var ErrNotStarted = errors.New("no starter has started the program")

// starter is a lasting helper process. It serves one start at a time, so one that hangs delays no other.
type starter struct {
	process *os.Process
	socket  *os.File
	ended   chan struct{}
}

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
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrNotStarted, err)
	}

	pid, err = s.start(b, r)
	s.release(err == nil || errors.As(err, new(*helperError)))
	return pid, err
}

// canUseStarters is false without clone3(2), and where the system calls for users have only 16 bits.
func canUseStarters() bool {
	_, _, errno := unix.RawSyscall(unix.SYS_CLONE3, 0, 0, 0)
	return errno == unix.EINVAL && strconv.IntSize == 64
}

func takeStarter() (s *starter, err error) {
	starters.Lock()
	defer starters.Unlock()

	switch last := len(starters.idle) - 1; {
	case last >= 0:
		s = starters.idle[last]
		starters.idle = starters.idle[:last]
	case starters.busy >= maxStarters():
		return nil, errors.New("all are busy")
	default:
		if s, err = newStarter(); err != nil {
			return nil, err
		}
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
	s := &starter{socket: os.NewFile(uintptr(pair[0]), "starter"), ended: make(chan struct{})}
	theirs := os.NewFile(uintptr(pair[1]), "starter")
	defer theirs.Close()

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

	var mounted, started startAnswer
	var files []*os.File

	o, descriptors := newStartOrder(b, r)
	if err = sendAll(s.socket, o, descriptors); err == nil {
		files, err = receiveAll(s.socket, &mounted)
	}

	switch {
	case err != nil:
		return 0, fmt.Errorf("%w: %w", ErrNotStarted, err)
	case mounted.Failure != "":
		return 0, fmt.Errorf("%w: %w", ErrNotStarted, &helperError{text: mounted.Failure})
	}
	b.made = &namespaces{files: files[:1]}
	b.merged = files[1]

	// From here on, a starter that dies may have started the program.
	if _, err = s.socket.Write([]byte{goAhead}); err == nil {
		_, err = receiveAll(s.socket, &started)
	}
	if err != nil {
		return 0, fmt.Errorf("the helper process has not answered: %w", err)
	}

	if started.Failure != "" {
		reapFailed(started.Pid)
		return 0, fmt.Errorf("%w: %w", ErrNotStarted, &helperError{text: started.Failure})
	}
	return started.Pid, nil
}

func reapFailed(pid int) {
	for pid != 0 {
		if _, err := unix.Wait4(pid, nil, 0, nil); err != unix.EINTR {
			return
		}
	}
}
