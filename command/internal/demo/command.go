package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/shellwords"
)

// check is a named list of commands that must all give the expected result.
type check struct {
	name     string
	commands []command
}

func newCheck(name string, commands ...command) check { return check{name, commands} }

// command is a command line and its expected result. Standard error is never compared, so that
// messages can be reworded without breaking the demo.
type command struct {
	// line is what a user would type. DIR stands for the demo's directory. A line that doesn't start
	// with "scagent" runs a local program.
	line  string
	dir   string // the subdirectory of DIR to run in, if the current directory matters
	stdin string // the file in DIR to use as standard input, if any

	status int
	want   string // a regular expression for all of standard output, with its lines sorted
}

// visibility says whether the user sees a command and its standard output. Standard error appears
// only in the report of a failure: its notes, such as how to secure the pool, don't apply to a demo.
type visibility bool

const (
	shown  visibility = true
	hidden visibility = false
)

// execute runs a command against a pool and returns its standard output. If the result is not the
// expected one, the error is a *mismatch.
func (d *demo) execute(ctx context.Context, p *pool, c command, v visibility) (string, error) {
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}

	var stdout, stderr capture
	e := d.commandEnv(ctx, &stdout, &stderr)
	if v == shown {
		d.say("$ %s", c.line)
		e.Stdout = io.MultiWriter(&stdout, d.env.Stdout)
	}

	status, err := d.invoke(ctx, e, p, c)
	if err != nil {
		return "", fmt.Errorf("can't run %s: %w", c.line, err)
	}

	lines := strings.Split(stdout.text(), "\n")
	slices.Sort(lines)
	if status != c.status || !regexp.MustCompile("^(?:"+c.want+")$").MatchString(strings.Join(lines, "\n")) {
		return "", &mismatch{command: c, status: status, stdout: stdout.text(), stderr: stderr.text()}
	}
	return stdout.text(), nil
}

// commandEnv returns an Env without a terminal, whose command is stopped when ctx ends.
func (d *demo) commandEnv(ctx context.Context, stdout, stderr io.Writer) *cmdutil.Env {
	e := *d.env
	e.Stdin, e.Stdout, e.Stderr = strings.NewReader(""), stdout, stderr
	e.InTerminal, e.Terminal, e.ErrTerminal = false, false, false
	e.Signals = func(bool) (<-chan os.Signal, func()) { // Ctrl-C also ends ctx
		c := make(chan os.Signal, 1)
		stop := context.AfterFunc(ctx, func() { c <- syscall.SIGTERM })
		return c, func() { stop() }
	}
	return &e
}

// invoke runs a command with its standard input and directory, and returns its exit status.
func (d *demo) invoke(ctx context.Context, e *cmdutil.Env, p *pool, c command) (int, error) {
	if c.stdin != "" {
		file, err := os.Open(filepath.Join(d.dir, c.stdin))
		if err != nil {
			return 0, err
		}
		defer file.Close()
		e.Stdin = file
	}

	if c.dir != "" {
		before, _ := os.Getwd() // fails if the user's directory has been removed
		if err := os.Chdir(filepath.Join(d.dir, c.dir)); err != nil {
			return 0, err
		}
		defer os.Chdir(before)
	}

	args := lists.Map(shellwords.Split(c.line), func(word string) string { return strings.ReplaceAll(word, "DIR", d.dir) })
	if args[0] != "scagent" {
		return runLocally(ctx, e, args)
	}
	if err := p.exportToken(); err != nil {
		return 0, err
	}
	return d.runLine(e, slices.Insert(args[1:], 1, "-addr", p.addr())), nil
}

// runLocally runs a program such as ls on this machine, and returns its exit status.
func runLocally(ctx context.Context, e *cmdutil.Env, args []string) (int, error) {
	if runtime.GOOS == "windows" { // dir and type are built into cmd
		args = append([]string{"cmd", "/c"}, args...)
	}
	c := exec.CommandContext(ctx, args[0], args[1:]...)
	c.Stdout, c.Stderr = e.Stdout, e.Stderr

	err := c.Run()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		return exit.ExitCode(), nil
	}
	return 0, err
}

// capture collects a command's output. Several goroutines may write to it.
type capture struct {
	mu sync.Mutex
	b  strings.Builder
}

func (c *capture) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.b.Write(p)
}

// text returns the output with Unix line endings, and without the final one.
func (c *capture) text() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return strings.TrimSuffix(strings.ReplaceAll(c.b.String(), "\r\n", "\n"), "\n")
}

// chooser returns a function that picks the variant of a text for the given system. The Windows
// variants of commands may use only programs that come with Windows.
func chooser(goos string) func(unix, windows string) string {
	return func(unix, windows string) string {
		if goos == "windows" {
			return windows
		}
		return unix
	}
}
