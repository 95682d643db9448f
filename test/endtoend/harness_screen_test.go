//go:build integration && linux

package endtoend

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/gdamore/tcell/v3/vt"
	"golang.org/x/sys/unix"
)

// screen is a terminal of a test: a pseudo terminal, and an emulator that reads it.
type screen struct {
	t             testing.TB
	master, slave *os.File
	emulator      vt.MockTerm
	written       *output // all output so far
	size          atomic.Pointer[vt.Coord]
	before        unix.Termios
}

func newScreen(t testing.TB, width, height int) *screen {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	number, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	slave, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	s := &screen{t: t, master: master, slave: slave, emulator: vt.NewMockTerm(), written: newOutput()}
	if err := s.emulator.Start(); err != nil {
		t.Fatal(err)
	}
	s.resize(width, height)
	s.before = s.mode()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		b := make([]byte, 64<<10)
		for {
			n, err := master.Read(b)
			if err != nil {
				return
			}
			s.written.Write(b[:n])
			s.emulator.Write(b[:n])
		}
	}()
	t.Cleanup(func() {
		slave.Close() // reading the master fails when nobody has the slave any more
		<-ended
		master.Close()
		s.emulator.Close()
	})
	return s
}

// run starts a command in the terminal.
func (s *screen) run(cmd *exec.Cmd) *process {
	s.t.Helper()
	cmd.Stdin, cmd.Stdout, cmd.Stderr = s.slave, s.slave, s.slave
	cmd.Env = append(cmd.Environ(), "TERM=xterm-256color", "LC_ALL=C.UTF-8")
	return start(s.t, cmd)
}

func (s *screen) resize(width, height int) {
	s.t.Helper()
	size := vt.Coord{X: vt.Col(width), Y: vt.Row(height)}
	s.size.Store(&size)
	s.emulator.SetSize(size)
	if err := unix.IoctlSetWinsize(int(s.master.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: uint16(height), Col: uint16(width)}); err != nil {
		s.t.Fatal(err)
	}
}

// mode returns the terminal's settings for input and output.
func (s *screen) mode() unix.Termios {
	s.t.Helper()
	m, err := unix.IoctlGetTermios(int(s.slave.Fd()), unix.TCGETS)
	if err != nil {
		s.t.Fatal(err)
	}
	return *m
}

func (s *screen) press(keys string) {
	s.t.Helper()
	if _, err := s.master.WriteString(keys); err != nil {
		s.t.Fatal(err)
	}
}

// text returns the lines on the screen.
func (s *screen) text() []string {
	size := *s.size.Load()
	lines := make([]string, size.Y)
	for y := range lines {
		var b strings.Builder
		for x := range size.X {
			if c := s.emulator.GetCell(vt.Coord{X: x, Y: vt.Row(y)}).C; c != "" {
				b.WriteString(c)
			} else {
				b.WriteByte(' ')
			}
		}
		lines[y] = strings.TrimRight(b.String(), " ")
	}
	return lines
}

// await waits until a line of the screen has all the words.
func (s *screen) await(words ...string) {
	s.t.Helper()
	eventually(s.t, patience, fmt.Sprintf("a line with %q", words), func() (bool, any) {
		lines := s.text()
		found := slices.ContainsFunc(lines, func(l string) bool { return containsAll(l, words) })
		return found, "\n" + strings.Join(lines, "\n")
	})
}

// left matches the last output of a program: it shows the cursor, returns to the previous screen,
// and resets modes.
var left = regexp.MustCompile(`\x1b\[\?25h[^\n]*\x1b\[\?1049l(\x1b\[\?\d+l)*$`)

// untouched fails the test unless the terminal is in the state before a program ran.
func (s *screen) untouched() {
	s.t.Helper()
	if now := s.mode(); now != s.before {
		s.t.Errorf("the mode of the terminal is %+v, was %+v", now, s.before)
	}
	eventually(s.t, patience, "the program gives the terminal back", func() (bool, any) {
		text := s.written.String()
		text = text[max(0, len(text)-200):]
		return left.MatchString(text), fmt.Sprintf("%q", text)
	})
}
