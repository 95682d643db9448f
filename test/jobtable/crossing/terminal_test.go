//go:build integration && unix

package crossing

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command"
)

// patience is the simulated time after which a command hangs. It is shorter than the time after which scagent gives up.
const patience = 4 * time.Minute

// A command that did not exit has one of these in place of a status.
const (
	wasKilled = -1
	hasHung   = -2
)

// answer is the result of a command line.
type answer struct {
	args   []string
	status int
	stdout string
	stderr string

	behindBar bool // as of screen

	isOfSubmit bool // attach has followed a job of submit
	isResumed  bool // the output begins with that of an earlier command
}

func (a answer) ending() string {
	switch a.status {
	case wasKilled:
		return "is killed"
	case hasHung:
		return "hangs"
	}
	return fmt.Sprint("exits with ", a.status)
}

// scagent runs a command that does not wait for the job.
func (w *world) scagent(stdin string, args ...string) answer {
	w.pauseBeforeCommand()
	return w.runCommand(strings.NewReader(stdin), args)
}

// await runs a command that ends with the job.
func (w *world) await(stdin string, args ...string) answer {
	w.pauseBeforeCommand()

	w.waiting.Store(true)
	defer w.waiting.Store(false)
	return w.runCommand(strings.NewReader(stdin), args)
}

// pauseBeforeCommand keeps the first request of a command out of the disturbance.
func (w *world) pauseBeforeCommand() {
	time.Sleep(50 * time.Millisecond)
	if w.struck.Load() {
		<-w.calm
	}
}

func (w *world) runCommand(stdin io.Reader, args []string) answer {
	narrate("$ %s", forShell(args))

	alive, disconnect := context.WithCancel(context.Background())
	defer disconnect()

	var stdout, stderr screen
	signals := make(chan os.Signal, 2)
	env := &command.Env{
		Stdin:     stdin,
		Stdout:    &stdout,
		Stderr:    &stderr,
		Getenv:    func(name string) string { return map[string]string{"TOKEN": token, "XDG_CACHE_HOME": w.cache}[name] },
		Signals:   func(bool) (<-chan os.Signal, func()) { return signals, func() {} },
		FindAgent: func(string) (*client.Client, error) { return w.connect(alive), nil },

		SystemDirs: w.systemDirs(),
	}
	exited := make(chan int)
	go func() { exited <- command.Run(env, args) }()

	a := answer{args: args}
	select {
	case a.status = <-exited:
	case <-w.kills:
		a.status = wasKilled
	case <-time.After(patience):
		a.status = hasHung
	}
	a.stdout = stdout.text()
	a.stderr = stderr.text()
	a.behindBar = stderr.behindBar.Load()
	narrate("  %s after %d and %d bytes%s", a.ending(), len(a.stdout), len(a.stderr), indented(a.notices()))

	// A goroutine cannot be killed. So it is cut off and interrupted, and its further changes of files are undone.
	if a.status < 0 {
		files := value(readTree(w.dir))
		stdout.isClosed.Store(true)
		stderr.isClosed.Store(true)
		disconnect()
		interrupt(signals, exited)
		files.restore(w.dir)
	}
	return a
}

func interrupt(signals chan<- os.Signal, exited <-chan int) {
	time.Sleep(time.Millisecond) // the connections close first
	signals <- os.Interrupt
	signals <- os.Interrupt

	select {
	case <-exited:
	case <-time.After(patience):
		panic("the command ignores ^C")
	}
}

// connect returns a client whose connections end with its process.
func (w *world) connect(alive context.Context) *client.Client {
	return client.NewDial("unix:///agent.sock", func(ctx context.Context) (net.Conn, error) {
		if err := alive.Err(); err != nil {
			return nil, err
		}

		conn, err := w.pool.dialAPI(ctx)
		if err == nil {
			context.AfterFunc(alive, func() { conn.Close() })
		}
		return conn, err
	})
}

func indented(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		fmt.Fprintf(&b, "\n            | %.250s", strings.TrimSpace(strings.ToValidUTF8(line, "?")))
	}
	return fmt.Sprintf("%.2000s", &b)
}

// screen collects a stream of a command, without the drawings of -bar.
type screen struct {
	mu       sync.Mutex
	written  strings.Builder
	showsBar bool

	behindBar atomic.Bool // text has continued the line of a bar

	isClosed atomic.Bool // its command was killed
}

func (s *screen) Write(data []byte) (int, error) {
	if s.isClosed.Load() {
		return 0, io.ErrClosedPipe
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	if bar, erases := bytes.CutPrefix(data, []byte("\r\x1b[K")); erases {
		s.showsBar = len(bar) > 0
		return len(data), nil
	}

	if s.showsBar && string(data) != "\n" {
		s.behindBar.Store(true)
	}
	s.showsBar = false
	return s.written.Write(data)
}

func (s *screen) text() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.written.String()
}
