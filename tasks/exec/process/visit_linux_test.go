package process_test

import (
	"context"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

// startHost starts a program with a door. At the end of the test it must exit by itself, and leave no process.
func startHost(t *testing.T, way string) (s *process.Spec, pid string) {
	nets, err := process.OpenWay(way, t.TempDir(), nil)
	t.Cleanup(func() { nets.Close() })
	if err != nil {
		t.Skip(err)
	}

	stdin, feed := io.Pipe()
	out := awaiting("\n")
	s = shell(t, "echo $$; cat")
	s.Env = append(s.Env, "A=task", "B=task")
	s.Stdin = stdin
	s.Stdout = out
	s.Nets = nets
	s.Limits.Output = 10
	s.Door = new(process.Door)

	ended := make(chan process.Exit)
	go func() {
		ex, _ := process.Run(context.Background(), s)
		ended <- ex
	}()
	t.Cleanup(func() {
		feed.Close()
		if ex := <-ended; ex.Signal != "" || ex.Left != nil {
			t.Errorf("the host = %+v", ex)
		}
	})

	<-out.seen
	return s, strings.TrimSpace(out.String())
}

// inShell returns the output of a visit without a command, which reads a script.
func inShell(t *testing.T, s *process.Spec, script string, env ...string) string {
	var out strings.Builder
	if _, err := s.Door.Enter(t.Context(), &process.Visit{Env: env, Stdin: strings.NewReader(script), Stdout: &out}); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestVisitHasTheDirectoryAndVariables(t *testing.T) {
	s, _ := startHost(t, "brands")
	if got, want := inShell(t, s, "echo $PWD $A $B", "B=visit"), s.Dir+" task visit\n"; got != want {
		t.Errorf("the shell has printed %q, want %q", got, want)
	}
}

func TestVisitIsInsideTheCgroupOfTheProgram(t *testing.T) {
	s, pid := startHost(t, "cgroups")
	all, _ := os.ReadFile("/proc/" + pid + "/cgroup")
	_, parent, _ := strings.Cut(string(all), "0::")

	if got := inShell(t, s, "cat /proc/self/cgroup"); !strings.Contains(got, strings.TrimSpace(parent)+"/") {
		t.Errorf("the visit is in %s, want below %s", got, parent)
	}
}

func TestKilledVisitLeavesOnlyTheProgram(t *testing.T) {
	for _, way := range []string{"brands", "cgroups"} {
		t.Run(way, func(t *testing.T) {
			s, _ := startHost(t, way)
			out := awaiting("ready")
			v := &process.Visit{Argv: process.Shell(`echo $$; setsid env -i sh -c 'echo $$ ready; exec sleep 600' & wait`), Stdout: out}

			if _, err := s.Door.Enter(stopping(t, out, tasks.StopKill), v); err != nil {
				t.Fatal(err)
			}
			mustBeGone(t, out.String())
		})
	}
}
