// Package console connects the user's terminal to an interactive program on a worker, for -tty and
// exec.
package console

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"golang.org/x/term"

	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
)

// Console is the terminal of a command. It is safe for concurrent use.
type Console struct {
	in, out  *os.File // constant
	termType string   // constant

	// mu guards the fields below. It is not held while output is written.
	mu    sync.Mutex
	saved *term.State // the state to restore; nil unless the terminal is raw
	modes modes
}

// Open returns the terminal of e. It replaces e.Stdout, e.Stderr and e.Exit, so call it before
// other goroutines use them. The caller must catch e.Signals while the terminal is in raw mode.
func Open(e *cmdutil.Env) (*Console, error) {
	if !Exists(e) {
		return nil, errors.New("standard input or output is not a terminal")
	}

	c := &Console{in: e.Stdin.(*os.File), out: e.Stdout.(*os.File), termType: e.Getenv("TERM")}
	e.Stdout = screen{c}
	if e.ErrTerminal {
		e.Stderr = messages{c, e.Stderr}
	}
	if exit := e.Exit; exit != nil {
		e.Exit = func(status int) {
			c.leaveRaw() // not Restore, whose write could block like the command
			exit(status)
		}
	}
	return c, nil
}

// Exists reports whether standard input and standard output are both terminals, as Open requires.
func Exists(e *cmdutil.Env) bool {
	in, _ := e.Stdin.(*os.File)
	out, _ := e.Stdout.(*os.File)
	return isTerminal(in) && isTerminal(out)
}

func isTerminal(f *os.File) bool { return f != nil && term.IsTerminal(int(f.Fd())) }

// Terminal returns the terminal's type and current size.
func (c *Console) Terminal() tasks.Terminal {
	columns, rows, _ := term.GetSize(int(c.out.Fd())) // 0 after an error
	return tasks.Terminal{Type: c.termType, Rows: uint16(rows), Columns: uint16(columns)}
}

// OnResize calls f with the terminal's current size, and again whenever it changes, until stop is
// called. stop waits for f to return.
func (c *Console) OnResize(f func(rows, columns uint16)) (stop func()) {
	var last tasks.Terminal
	return watchSize(func() {
		if now := c.Terminal(); now != last {
			last = now
			f(now.Rows, now.Columns)
		}
	})
}

// MakeRaw makes the terminal pass each key on at once, without an echo or a signal.
func (c *Console) MakeRaw() (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.saved != nil {
		return nil
	}
	if c.saved, err = term.MakeRaw(int(c.in.Fd())); err != nil {
		return fmt.Errorf("set the mode of the terminal: %w", err)
	}
	return nil
}

// Restore undoes MakeRaw, and resets the modes that the program has left on. It may be called twice.
func (c *Console) Restore() {
	if resets := c.leaveRaw(); resets != "" {
		c.out.WriteString(resets) // an error means that the terminal was closed
	}
}

// leaveRaw undoes MakeRaw, and returns the output that resets the modes.
func (c *Console) leaveRaw() (resets string) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.saved != nil {
		term.Restore(int(c.in.Fd()), c.saved) // an error means that the terminal was closed
		c.saved = nil
	}
	return c.modes.reset()
}

func (c *Console) isRaw() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.saved != nil
}

// screen wraps standard output, and records the terminal modes that the remote program sets.
type screen struct{ c *Console }

func (s screen) Write(b []byte) (int, error) {
	s.c.mu.Lock()
	s.c.modes.scan(b)
	s.c.mu.Unlock()

	return s.c.out.Write(b)
}

// messages wraps standard error. While the terminal is raw, it adds the carriage returns that the
// terminal would normally add.
type messages struct {
	c *Console
	w io.Writer
}

func (m messages) Write(b []byte) (int, error) {
	if !m.c.isRaw() {
		return m.w.Write(b)
	}

	if _, err := m.w.Write(bytes.ReplaceAll(b, []byte("\n"), []byte("\r\n"))); err != nil {
		return 0, err
	}
	return len(b), nil
}
