//go:build linux

package main

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// process is the leader of a process group in a lab.
type process struct {
	cmd  *exec.Cmd
	done chan struct{} // closed when it has ended and its output is read
}

func (l *lab) start(cmd *exec.Cmd) (*process, error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	l.cgroup.Use(cmd.SysProcAttr)
	if err := l.launcher.Start(cmd); err != nil {
		return nil, fmt.Errorf("start %s: %w", cmd, err)
	}

	p := &process{cmd: cmd, done: make(chan struct{})}
	go func() {
		cmd.Wait() // ProcessState has the result
		close(p.done)
	}()
	return p, nil
}

func (p *process) hasEnded() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

func (p *process) kill() {
	if !p.hasEnded() {
		syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL) // an error means that it has ended
	}
}

// sh runs a line in a directory of the user's machine. It has no time limit, but gives up when an agent ends.
func (l *lab) sh(ctx context.Context, in *pool, dir, line string) (outcome, error) {
	var stdout, stderr strings.Builder
	cmd := in.user.Command("env", "-C", dir, "sh", "-c", line)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr

	began := time.Now()
	p, err := l.start(cmd)
	if err != nil {
		return outcome{}, err
	}
	defer p.kill()

	for {
		select {
		case <-p.done:
			return outcome{status: cmd.ProcessState.ExitCode(), stdout: stdout.String(), stderr: stderr.String(), took: time.Since(began)}, nil
		case <-ctx.Done():
			return outcome{}, fmt.Errorf("interrupted in: %s", line)
		case <-time.After(time.Second):
		}

		if err := in.checkAgents(); err != nil {
			return outcome{}, err
		}
	}
}
