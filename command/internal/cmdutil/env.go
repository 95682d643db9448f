package cmdutil

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/exec/errno"
)

// Env is the environment of a command: its streams, its variables and its terminal.
type Env struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Getenv         func(string) string
	Environ        func() []string // lists all variables, for tasks to inherit; may be nil
	// Terminal reports whether standard output is a terminal.
	Terminal bool
	// Width is the number of columns of that terminal, or 0 if unknown.
	Width int
	// InTerminal and ErrTerminal report whether standard input and standard error are terminals.
	InTerminal, ErrTerminal bool
	// Signals delivers SIGINT, SIGTERM and SIGHUP, until stop is called. If the process ignores
	// SIGHUP, as after nohup, that signal is delivered only with reload, which is for a caller that
	// takes it as a request to read the configuration again.
	Signals func(reload bool) (c <-chan os.Signal, stop func())
	// HangsUp reports whether the process has a terminal, which sends SIGHUP when it is closed. If
	// HangsUp is nil, there is no terminal.
	HangsUp func() bool
	// Keyboard opens the terminal for reading, or returns nil unless the process is in its foreground. It
	// must be called before HangsUp. If Keyboard is nil, there is no terminal.
	Keyboard func() io.ReadCloser
	// Exit ends the process when an interrupted command is blocked and can't return. If Exit is
	// nil, the command stays blocked.
	Exit func(status int)

	Command    string        // the name of the command that runs
	Args       []string      // its arguments
	Began      time.Time     // when it began
	Quiet      bool          // -q was given
	Patience   time.Duration // overrides the patience passed to follow.NewResumer unless 0
	TermAnswer time.Duration // overrides termAnswer unless 0

	FindAgent func(addr string) (*client.Client, error) // overrides client.Find unless nil

	Listen func(network, addr string) (net.Listener, error) // replaces net.Listen in "scagent forward" unless nil

	SystemDirs []string // overrides the system directories of -image mine unless nil

	waitedFor       string // the message last passed to RecordWait
	showsRawEscapes bool   // the terminal can't interpret escape sequences
}

// NewEnv returns the Env of this process.
func NewEnv() *Env {
	isTerminal := func(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }
	width, _, _ := term.GetSize(int(os.Stdout.Fd())) // 0 after an error

	showsRawEscapes := false
	for _, f := range []*os.File{os.Stdout, os.Stderr} {
		if isTerminal(f) {
			showsRawEscapes = !enableEscapes(f) || showsRawEscapes
		}
	}

	return &Env{
		Stdin:       os.Stdin,
		Stdout:      os.Stdout,
		Stderr:      os.Stderr,
		Getenv:      os.Getenv,
		Environ:     os.Environ,
		Terminal:    isTerminal(os.Stdout),
		Width:       width,
		InTerminal:  isTerminal(os.Stdin),
		ErrTerminal: isTerminal(os.Stderr),
		Signals:     signals,
		HangsUp:     hangsUp,
		Keyboard:    keyboard,
		Exit:        os.Exit,

		showsRawEscapes: showsRawEscapes,
	}
}

// Color reports whether colors and other escape sequences may be written to standard output.
func (e *Env) Color() bool { return e.Terminal && e.allowsColor() }

func (e *Env) allowsColor() bool {
	return !e.showsRawEscapes && e.Getenv("NO_COLOR") == "" && e.Getenv("TERM") != "dumb"
}

// CacheDir returns scagent's directory in the user's cache, or "" if the environment doesn't say where that is.
func (e *Env) CacheDir() string {
	caches := cmp.Or(e.Getenv("XDG_CACHE_HOME"), e.Getenv("LOCALAPPDATA"))
	if home := e.Getenv("HOME"); caches == "" && home != "" {
		caches = filepath.Join(home, ".cache")
	}

	if !filepath.IsAbs(caches) {
		return ""
	}
	return filepath.Join(caches, "scagent")
}

// Confirm asks a question, and reports whether the answer is yes.
func (e *Env) Confirm(question string) bool {
	fmt.Fprint(e.Stderr, question+" [y/N] ")
	answer, _ := bufio.NewReader(e.Stdin).ReadString('\n') // without an answer it is no
	answer = strings.ToLower(strings.TrimSpace(answer))
	return answer == "y" || answer == "yes"
}

// ErrClosed is returned by Write when the reader has closed standard output.
var ErrClosed = errors.New("standard output is closed")

// Write writes a result to standard output. It returns ErrClosed if the reader is gone.
func (e *Env) Write(text string) error {
	_, err := io.WriteString(e.Stdout, text)
	return WriteError("", err)
}

// WriteTable writes a table or a list of fields to standard output. On a terminal, it colors the
// words that are states.
func (e *Env) WriteTable(text string) error {
	if e.Color() {
		text = render.ColorStates(text)
	}
	return e.Write(text)
}

// WriteError converts an error from writing output. A broken pipe becomes ErrClosed, any other
// error gets prefix, and nil stays nil.
func WriteError(prefix string, err error) error {
	switch {
	case errno.Is(err, syscall.EPIPE):
		return ErrClosed
	case err != nil:
		return fmt.Errorf("%s%w", prefix, err)
	}
	return nil
}

// WriteJSON writes a result as one line of JSON.
func (e *Env) WriteJSON(v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return e.Write(string(b) + "\n")
}

// Print writes a result as a line of JSON or as text.
func (e *Env) Print(asJSON bool, v any, text string) error {
	if asJSON {
		return e.WriteJSON(v)
	}
	return e.Write(text)
}

// Columns returns the width that a table must fit into. It returns 0, for no limit, if standard
// output isn't a terminal.
func (e *Env) Columns() int {
	if !e.Terminal {
		return 0
	}
	return max(e.Width, 1)
}
