//go:build unix

package process

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/creack/pty"
	"golang.org/x/sys/unix"
)

// openTerminal opens a pseudo terminal in place of pipes. It returns the agent's streams, and the
// descriptors for the program's stdin, stdout and stderr.
func openTerminal(s *Spec) (_ *streams, files [3]uintptr, err error) {
	master, device, err := pty.Open()
	if err != nil {
		return nil, files, fmt.Errorf("open a terminal: %v", err) // with %w, ENOENT would mean a missing program
	}
	defer master.Close()

	keys, screen, err := duplicateTwice(master.Fd())
	if err != nil {
		device.Close()
		return nil, files, os.NewSyscallError("dup", err)
	}

	fd := device.Fd()
	eraseWholeCharacters(int(fd))
	if u := s.User; u != nil {
		device.Chown(int(u.UID), -1) // if this fails, the descriptor itself still works
	}
	s.Terminal.attach(device)

	st := &streams{s: s, stdin: watched(keys)}
	out := &st.out[stdoutStream]
	out.output = output{w: cmp.Or(s.Stdout, io.Discard), limit: s.Limits.Output}
	out.fd = screen
	out.f = watched(screen)
	st.pipes = []*stream{out}
	return st, [3]uintptr{fd, fd, fd}, nil
}

// duplicateTwice returns two copies of fd, one for each direction, so that they can be closed
// separately like two pipes.
func duplicateTwice(fd uintptr) (first, second int, err error) {
	if first, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0); err != nil {
		return 0, 0, err
	}
	if second, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0); err != nil {
		unix.Close(first)
	}
	return first, second, err
}

// attach stores the program's end of the terminal, and keeps it open until detach. That way the
// output doesn't end if the program closes the terminal and reopens it.
func (t *Terminal) attach(device *os.File) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.device = device
	t.applySizeLocked()
}

func (t *Terminal) detach() {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.device.Close() // harmless if it is nil
	t.device = nil
}

func (t *Terminal) applySizeLocked() {
	pty.Setsize(t.device, &pty.Winsize{Rows: t.rows, Cols: t.columns}) // fails if the program has ended
}

// hangUp closes the terminal, if there is one, once the output so far has been read. The kernel
// then sends SIGHUP to the program.
func (st *streams) hangUp() {
	if st.s.Terminal == nil {
		return
	}

	st.stdin.Close()
	st.out[stdoutStream].f.SetReadDeadline(time.Now()) // its reader closes it
	st.s.Terminal.detach()
}

// leadsTerminal reports whether the process that the agent starts should get the terminal as its
// controlling terminal. It shouldn't if it is a helper that stays as the program's parent, because
// the program itself needs the terminal.
func (p *proc) leadsTerminal() bool {
	helperStays := p.s.Box != nil && p.s.Box.HasInit()
	return p.s.Terminal != nil && !helperStays
}

// announceTerminal calls Terminal.Started.
func (p *proc) announceTerminal() {
	if t := p.s.Terminal; t != nil && t.Started != nil {
		t.Started()
	}
}
