package sandbox_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
)

// ending is how a program has ended.
type ending struct {
	process.Exit
	err error
	out string
}

// background calls run, and returns when its program has printed "ready". wait returns how it has ended.
func (p place) background(run func(io.Writer) (process.Exit, error)) (wait func() ending) {
	p.Helper()
	ready := make(chan struct{})
	out := &watcher{ready: sync.OnceFunc(func() { close(ready) })}

	ended := make(chan ending, 1)
	go func() {
		ex, err := run(out)
		ended <- ending{ex, err, out.text.String()}
	}()

	select {
	case <-ready:
	case e := <-ended:
		p.Fatalf("the program has ended early: %+v", e)
	}

	wait = sync.OnceValue(func() ending { return <-ended })
	p.Cleanup(func() { wait() })
	return wait
}

// host starts a program with a door. After its steps, it waits until end is called.
func (p place) host(s *process.Spec) (end func() ending) {
	stdin, feed := io.Pipe()
	s.Argv = append(s.Argv, "say ready", "stdin")
	s.Stdin = stdin
	s.Door = new(process.Door)

	wait := p.background(func(out io.Writer) (process.Exit, error) {
		s.Stdout = out
		return process.Run(p.Context(), s)
	})
	return func() ending {
		feed.Close()
		return wait()
	}
}

// visiting returns a function that runs steps of the tool as a visit.
func visiting(ctx context.Context, host process.Host, steps ...string) func(io.Writer) (process.Exit, error) {
	return func(out io.Writer) (process.Exit, error) {
		return host(ctx, &process.Visit{Argv: append([]string{"tool"}, steps...), Stdout: out})
	}
}

// visit returns the output of a visit, with single spaces between its words.
func (p place) visit(host process.Host, steps ...string) string {
	p.Helper()
	var out strings.Builder
	_, err := visiting(p.Context(), host, steps...)(&out)
	must(p.T, err)
	return strings.Join(strings.Fields(out.String()), " ")
}

func TestVisitSharesTheFilesOfTheProgram(t *testing.T) {
	inBoth(t, func(p place, b *sandbox.Box) {
		p.write("lower/a", "setup\n", 0o644)
		s := p.withNets(tool(b, "write b task"))
		end := p.host(s)

		if got := p.visit(s.Door.Enter, "cat a", "cat b", "write c visit"); got != "setup task" {
			p.Errorf("the visit has read %q", got)
		}
		if ex, err := visiting(p.Context(), s.Door.Enter, "exit 7")(nil); ex.Status != 7 || ex.Left != nil {
			p.Errorf("exit 7 = %+v, %v", ex, err)
		}

		_, err := s.Door.Enter(p.Context(), &process.Visit{Argv: []string{"missing"}})
		if e := new(process.Error); !errors.As(err, &e) || e.Code != tasks.NotFound {
			p.Errorf("a missing program = %v", err)
		}

		end()
		p.has(b.Merged()+"/c", "visit\n")
		p.has(p.dir+"/lower/c", "")
	})
}

func TestVisitHasTheRightsAndLimitsOfTheProgram(t *testing.T) {
	inBoth(t, func(p place, b *sandbox.Box) {
		steps := []string{"cat /proc/self/status", "cat /proc/self/limits"}
		s := tool(b, steps...)
		s.Limits.FileBytes = 12345
		end := p.host(s)

		got := p.visit(s.Door.Enter, steps...)
		for line := range strings.Lines(end().out) {
			line = strings.Join(strings.Fields(line), " ")
			for _, prefix := range []string{"Uid", "Gid", "Groups", "Cap", "NoNewPrivs", "Umask", "Max file size", "Max open"} {
				if strings.HasPrefix(line, prefix) && !strings.Contains(got, line) {
					p.Errorf("the visit lacks %q: %s", line, got)
				}
			}
		}
	})
}

func TestVisitIsConfinedToTheImage(t *testing.T) {
	p := newPlace(t)
	b := p.image()
	b.Image.Login = "app"
	p.mkdir("layer/etc")
	p.write("layer/etc/passwd", "app:x:7:7::/tmp:/bin/sh\n", 0o644)

	s := tool(b, "write /dev/shm/a shared")
	defer p.host(s)()

	got := p.visit(s.Door.Enter, "ls /../*", "cat /dev/shm/a", "ls /proc/1/root/*", "cat /proc/self/status", "cat /proc/self/environ")
	for _, want := range []string{"[/bin /dev /etc /proc /sys /task /tmp] shared []", "PPid: 0 ", "USER=app"} {
		if !strings.Contains(got, want) {
			t.Errorf("the visit has printed no %q: %s", want, got)
		}
	}
}

func TestVisitOfAnImageWithoutAShellAsksForACommand(t *testing.T) {
	p := newPlace(t)
	s := tool(p.image())
	s.Box.Image.Name = "bare"
	defer p.host(s)()

	if _, err := s.Door.Enter(t.Context(), &process.Visit{}); err == nil || !strings.HasSuffix(err.Error(), "exec ID -- COMMAND") {
		t.Errorf("Enter = %v", err)
	}
}

func TestVisitGetsItsSignalsAndEndsWithTheProgram(t *testing.T) {
	inBoth(t, func(p place, b *sandbox.Box) {
		s := p.withNets(tool(b))
		end := p.host(s)

		ctx, stop := context.WithCancelCause(p.Context())
		interrupted := p.background(visiting(ctx, s.Door.Enter, "catch", "say ready", "signal"))
		sleeping := p.background(visiting(p.Context(), s.Door.Enter, "say ready", "sleep 1h"))

		stop(&tasks.StopError{Reason: tasks.StopInterrupt})
		if e := interrupted(); e.out != "ready\ninterrupt\n" {
			p.Errorf("the interrupted visit = %+v", e)
		}

		e := end()
		if out := e.Outcome(p.Context()); out.Code != tasks.OK || out.Text != "" {
			p.Errorf("the program = %+v", e)
		}
		if e := sleeping(); e.Signal != "SIGKILL" {
			p.Errorf("the other visit = %+v", e)
		}
	})
}

func TestVisitsAfterTheProgramOutlastEachOther(t *testing.T) {
	inBoth(t, func(p place, b *sandbox.Box) {
		s := tool(b, "write a task")
		p.prints(s, "")
		host := process.HostAfter(s)

		ctx, stopFirst := context.WithCancel(p.Context())
		first := p.background(visiting(ctx, host, "write b first", "say ready", "sleep 1h"))
		ctx, stopSecond := context.WithCancel(p.Context())
		second := p.background(visiting(ctx, host, "catch", "say ready", "signal", "mv b c"))

		stopFirst()
		first()
		stopSecond()
		second()

		if got := p.visit(host, "cat a", "cat c"); got != "task first" {
			p.Errorf("a later visit has read %q", got)
		}
	})
}

func TestVisitWhoseHelperIsKilledDoesNotSucceed(t *testing.T) {
	inBoth(t, func(p place, b *sandbox.Box) {
		if b.Image != nil {
			return // the program cannot see its helper
		}

		s := tool(b)
		defer p.host(s)()

		// The helper may die before or after it has reported the start.
		ex, err := visiting(p.Context(), s.Door.Enter, "sleep 100ms", "killparent")(nil)
		if err == nil && ex.Signal != "SIGKILL" {
			p.Errorf("the visit = %+v, want SIGKILL", ex)
		}
	})
}
