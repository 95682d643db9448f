package lazyfs

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/store/catalog"
)

// This file is the agent's side of a server.

const devicePath = "/dev/fuse"

// killCheck is how often the agent checks whether a thread that is blocked on the file system has
// been killed.
const killCheck = 50 * time.Millisecond

// checkDevice checks that /dev/fuse can be opened, so that most hosts without FUSE needn't start a
// server to find out.
func checkDevice() error {
	f, err := os.OpenFile(devicePath, os.O_RDWR, 0)
	if err == nil {
		return f.Close()
	}
	if isLasting(err) {
		return fmt.Errorf("%w (%v)", ErrNoFUSE, err)
	}
	return err
}

// isLasting reports whether err means that the host lacks FUSE, as opposed to a temporary shortage
// of resources.
func isLasting(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) ||
		errors.Is(err, unix.ENODEV) || errors.Is(err, unix.ENXIO) || errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOSYS)
}

// serverProcess implements server.
type serverProcess struct {
	view *view
	cmd  *exec.Cmd
	link *link
}

func startServer(v *view, o *order) (_ server, err error) {
	s := &serverProcess{view: v}
	if s.cmd, err = helper.Command(Name); err != nil {
		return nil, err
	}

	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("socketpair", err)
	}
	theirs := os.NewFile(uintptr(pair[1]), "view")
	defer theirs.Close()
	if s.link, err = newLink(os.NewFile(uintptr(pair[0]), "view")); err != nil {
		return nil, err
	}

	encoded, _ := json.Marshal(o) // can't fail for this type
	s.cmd.Stdin = bytes.NewReader(encoded)
	s.cmd.ExtraFiles = []*os.File{theirs}
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // ^C in the agent's terminal must not reach it
	sandbox.AllowMounts(s.cmd.SysProcAttr)

	if err := s.cmd.Start(); err != nil {
		s.link.conn.Close()
		return nil, fmt.Errorf("start the helper: %w", err)
	}
	theirs.Close()

	go func() {
		s.link.serve(s.answer)
		v.failAll(errServerEnded, true)
	}()

	answer, err := s.link.call(message{Kind: askPing})
	if err == nil {
		return s, nil
	}

	s.close()
	if answer.NoFUSE {
		return nil, fmt.Errorf("%w (%v)", ErrNoFUSE, err)
	}
	return nil, err
}

func (s *serverProcess) cloneMount() (*os.File, error) {
	answer, err := s.link.call(message{Kind: askMount})
	if err == nil && answer.file == nil { // the kernel dropped the descriptor
		return nil, os.NewSyscallError("recvmsg", unix.EMFILE)
	}
	return answer.file, err
}

func (s *serverProcess) ping() error {
	_, err := s.link.call(message{Kind: askPing})
	return err
}

func (s *serverProcess) forgetMisses() {
	s.link.call(message{Kind: askForget}) // the next ping reports an error
}

func (s *serverProcess) close() {
	s.link.conn.Close()
	s.cmd.Process.Kill()
	s.cmd.Wait()
	<-s.link.done
}

func (s *serverProcess) answer(request *message) message {
	v := s.view

	switch {
	case request.Kind == askAhead:
		v.source.FetchAhead(v.currentRun(), request.Contents)
		return message{}

	case request.Kind == askMissed:
		return message{AskAgain: v.noteMiss(request.Thread, request.Path)}

	case request.Kind == askKill:
		return v.refuse(request.Thread, errors.New(request.Failure))

	case request.Kind != askContent || len(request.Contents) != 1:
		return message{Failure: "the request is unknown"}

	case request.Thread == 0:
		return answerWith(v.source.Path(v.ctx, v.currentRun(), request.Contents[0]))
	}
	return v.supply(request.Thread, request.Contents[0])
}

func answerWith(path string, err error) message {
	if err != nil {
		return message{Failure: err.Error()}
	}
	return message{Path: path}
}

// supply downloads a content for a thread that is waiting for it, and returns the answer for the
// server.
func (v *view) supply(thread int, c catalog.Packed) message {
	u, isOfTask := v.useOf(thread)
	if !isOfTask { // the agent itself must not block, and tasks have already read what it needs
		return message{Failure: "only tasks fetch files"}
	}

	ctx, stop := whileAlive(v.ctx, thread)
	defer stop()

	fetch := func() (string, error) { return v.source.Path(ctx, v.currentRun(), c) }
	if u != nil {
		fetch = func() (string, error) { return u.fetch(ctx, c) }
	}

	path, err := fetch()
	if err != nil && ctx.Err() == nil {
		return v.refuse(thread, err)
	}
	return answerWith(path, err)
}

// refuse handles a file that can't be supplied. If the thread belongs to a task, it kills that
// task, and returns the error only once the thread can no longer act on it.
func (v *view) refuse(thread int, err error) message {
	u, isOfTask := v.useOf(thread)
	switch {
	case !isOfTask:
		return answerWith("", err)
	case u != nil:
		u.fail(err)
	default:
		v.failAll(err, false)
	}

	ctx, stop := whileAlive(v.ctx, thread)
	defer stop()
	<-ctx.Done()
	return answerWith("", err)
}

// whileAlive returns a context that ends when a thread is dying.
func whileAlive(ctx context.Context, thread int) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)

	go func() {
		defer cancel()
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(killCheck):
			}

			if isDying(thread) {
				return
			}
		}
	}()
	return ctx, cancel
}

// useOf returns the Use that a thread belongs to. It returns nil and false if the thread belongs to
// no task, and nil and true if that can't be determined.
func (v *view) useOf(thread int) (u *Use, isOfTask bool) {
	child, err := agentsChildAbove(thread)
	if err != nil {
		return nil, true
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	for u := range v.uses {
		for _, p := range u.helpers {
			if p.Pid == child && p.Signal(syscall.Signal(0)) == nil { // an earlier helper may have had that id
				return u, true
			}
		}
	}
	return nil, false
}
