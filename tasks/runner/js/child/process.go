package child

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/tasks/runner/helper"
)

const (
	// startTimeout is how long a child may take to become ready.
	startTimeout = 10 * time.Second
	// stderrDelay is how long the standard error of a child is read after its exit. A script that
	// breaks out of the engine could start a process that keeps it open.
	stderrDelay = time.Second
	// maxStderrBytes is how much of a child's standard error is stored. If the Go runtime ended the
	// process, the first lines have the reason.
	maxStderrBytes = 8 << 10
)

// proc is a child process.
type proc struct {
	cmd    *exec.Cmd     // constant, except ProcessState, see exited
	answer *os.File      // the agent's end of its standard output
	out    *bufio.Reader // reads answer; used only by the current call
	calls  int           // number of calls so far; used only by the current call

	exited chan struct{} // closed when it has exited, and cmd.ProcessState is set
	killed atomic.Bool   // set by kill
	stderr headBuffer    // its standard error, to be read when it has exited

	writing sync.Mutex // held while a frame is written
	in      *os.File   // the agent's end of its standard input

	expiry *time.Timer // calls Pool.expire while the child is idle; guarded by Pool.mu
}

// start starts a child and waits until it is ready or ctx has ended.
func (p *Pool) start(ctx context.Context) (*proc, error) {
	c, err := p.spawn()
	if err != nil {
		return nil, p.startError(err)
	}
	defer context.AfterFunc(ctx, c.kill)()
	defer time.AfterFunc(startTimeout, c.kill).Stop()
	frame, err := encode(p.cfg.MemoryBytes)
	if err == nil {
		err = c.send(frame)
	}
	if err == nil && decode(c.out, new(answer)) == nil {
		return c, nil
	}
	c.kill()
	<-c.exited
	c.close()
	if stderr, _, _ := strings.Cut(strings.TrimSpace(c.stderr.String()), "\n"); stderr != "" {
		return nil, p.startError(errors.New(stderr))
	}
	return nil, p.startError(fmt.Errorf("it did not become ready: %s", c.cmd.ProcessState))
}

func (p *Pool) startError(err error) error {
	as := ""
	if u := p.cfg.User; u != nil {
		as = " as user " + u.Name
	}
	return fmt.Errorf("start a process for scripts%s: %w", as, err)
}

// spawn starts a child, which is killed when the pool is closed.
func (p *Pool) spawn() (*proc, error) {
	cmd, err := helper.Command(p.cfg.Helper)
	if err != nil {
		return nil, err
	}
	theirIn, in, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer theirIn.Close()
	out, theirOut, err := os.Pipe()
	if err != nil {
		in.Close()
		return nil, err
	}
	defer theirOut.Close()
	c := &proc{cmd: cmd, in: in, answer: out, out: bufio.NewReader(out), exited: make(chan struct{})}
	cmd.Dir, cmd.SysProcAttr, cmd.WaitDelay = "/", attributes(p.cfg.User), stderrDelay
	cmd.Stdin, cmd.Stdout, cmd.Stderr = theirIn, theirOut, &c.stderr
	if err := cmd.Start(); err != nil {
		c.close()
		return nil, err
	}
	stop := context.AfterFunc(p.ctx, c.kill)
	p.wg.Go(func() {
		cmd.Wait() // sets cmd.ProcessState
		close(c.exited)
		stop()
		p.mu.Lock()
		defer p.mu.Unlock()
		p.removeLocked(c)
	})
	return c, nil
}

// send writes a frame. It returns an error if the child exits.
func (c *proc) send(frame []byte) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	_, err := c.in.Write(frame)
	return err
}

// kill ends the child at once.
func (c *proc) kill() {
	c.killed.Store(true)
	c.cmd.Process.Kill() // fails if the child has exited
}

// alive reports whether the child can be called.
func (c *proc) alive() bool { return !closed(c.exited) && !c.killed.Load() }

// close closes the pipes of a child that is no longer used.
func (c *proc) close() {
	c.in.Close()
	c.answer.Close()
}

// headBuffer stores the first maxStderrBytes that are written to it, and drops the rest.
type headBuffer struct{ b []byte }

// Write never fails, because an error would stop the child.
func (s *headBuffer) Write(p []byte) (int, error) {
	s.b = append(s.b, p[:min(len(p), maxStderrBytes-len(s.b))]...)
	return len(p), nil
}

func (s *headBuffer) String() string { return strings.ToValidUTF8(string(s.b), "\uFFFD") }
