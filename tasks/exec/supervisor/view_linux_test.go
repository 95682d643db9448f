package supervisor_test

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/supervisor"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
)

// The orphan has neither a cgroup nor a brand, since package process does not start it.
func TestOrphanInAnEnvironmentIsFoundByItsMark(t *testing.T) {
	s, err := supervisor.Open(supervisor.Config{Root: t.TempDir(), Logger: quiet})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()

	orphan := exec.Command("sh", "-c", "echo; read line")
	a := &execution.Attempt{Task: &tasks.Task{Kind: tasks.Command}}
	view := workdir.View{Path: filepath.Join(t.TempDir(), "task")}
	workdir.RunIn(t.Context(), &workdir.Config{Root: s.Dir()}, a, view, func(_ *workdir.Dir, spec *process.Spec) tasks.Outcome {
		orphan.Env = spec.Env
		return tasks.Outcome{}
	})

	stdin, _ := orphan.StdinPipe()
	stdout, _ := orphan.StdoutPipe()
	if err := orphan.Start(); err != nil {
		t.Fatal(err)
	}
	stdout.Read(make([]byte, 1)) // the shell runs now

	brood := s.Nets().Brood()
	brood.Cgroup = "" // Kill would wait for the death of this agent
	brood.Kill()

	stdin.Close()
	if err := orphan.Wait(); orphan.ProcessState.ExitCode() != -1 {
		t.Errorf("the orphan has ended with %v, want a signal", err)
	}
}
