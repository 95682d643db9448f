package environment_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/supervisor"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

func TestSuccessiveTasksWithoutMountsHaveOnePath(t *testing.T) {
	w := newProjectWorker(t, workerKind{otherUser: true})

	var concurrent string
	first, _ := w.run(w.attempt("pwd -P; echo >left; echo >~/left"), func() { concurrent = w.print("pwd -P") })
	if concurrent == first {
		t.Errorf("two tasks run in %s at the same time", first)
	}

	w.work.Root += "-after-restart"
	w.want("pwd -P; "+existing("left project/left"), first)

	if left, _ := filepath.Glob(w.state + "/project-*"); len(left) > 0 {
		t.Errorf("the tasks have left %q", left)
	}
}

func TestOthersDoNotOccupyPathOfProject(t *testing.T) {
	w := newProjectWorker(t, workerKind{})
	first := w.print("pwd")

	for _, change := range []func(*tasks.Task){
		func(t *tasks.Task) { t.Owner = "bob" },
		func(t *tasks.Task) { t.Project.Path += "2" },
		func(t *tasks.Task) { t.Callee = &tasks.Callee{} },
	} {
		other := w.attempt("true")
		change(other.Task)
		w.run(other, func() { w.want("pwd", first) })
	}
}

func TestProgramsOfProjectComeFirstWithoutMounts(t *testing.T) {
	w := newProjectWorker(t, workerKind{})
	a := w.attempt("cd / && ls")
	a.Task.Project.Programs = []string{"bin"}
	a.Task.Inputs = []tasks.Input{{Name: "bin/ls", Mode: 0o755, Content: tasks.Content{Inline: []byte("echo mine")}}}

	if got, _ := w.run(a, func() {}); got != "mine" {
		t.Errorf("ls prints %q, want the output of the project's program", got)
	}
}

// afterCrash calls do with the directory of an attempt that has not cleaned up. The worker has a new root by then.
func (w *projectWorker) afterCrash(do func(deadRoot, dir string)) {
	dead := w.work
	dead.Root = w.state + "/work/agent-dead"
	w.work.Root = w.state + "/work/agent-next"

	workdir.Run(w.t.Context(), &dead, w.attempt("true"), func(d *workdir.Dir, _ *process.Spec) tasks.Outcome {
		do(dead.Root, d.Path())
		return tasks.Outcome{Code: tasks.Internal}
	})
}

func TestCopyAtStablePathGoesWithItsRoot(t *testing.T) {
	w := newProjectWorker(t, workerKind{})

	w.afterCrash(func(deadRoot, _ string) {
		workdir.RemoveRoot(t.Context(), deadRoot)
		if left, _ := os.ReadDir(w.state + "/work"); len(left) > 0 {
			t.Errorf("RemoveRoot has left %v", left)
		}
	})
}

func TestNextAgentGetsPathOfDeadOne(t *testing.T) {
	w := newProjectWorker(t, workerKind{})

	w.afterCrash(func(deadRoot, dir string) {
		next, err := supervisor.Open(supervisor.Config{Root: w.state + "/work", Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		defer next.Close()

		got, _ := w.run(w.attempt("pwd"), func() { workdir.RemoveRoot(t.Context(), deadRoot) })
		if got != dir {
			t.Errorf("the task runs in %s, want %s", got, dir)
		}
	})
}

func TestDirectoryThatAToolMadeAgainDoesNotTakeThePath(t *testing.T) {
	w := newProjectWorker(t, workerKind{})
	first := w.print("pwd")

	if err := os.MkdirAll(first+"/build", 0o755); err != nil {
		t.Fatal(err)
	}
	w.want("pwd; ls", first)
}
