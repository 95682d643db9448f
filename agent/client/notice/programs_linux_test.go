package notice

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

func TestMissingProgramFromOwnPathAdvisesPathFirst(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	if err := os.WriteFile(filepath.Join(dir, "cargo"), nil, 0o755); err != nil {
		t.Fatal(err)
	}
	task := &api.TaskStatus{Worker: "n1", Reason: tasks.NotFound, Cause: &tasks.Cause{Code: tasks.CauseNoProgram, Program: "cargo"}}

	for hasPath, advice := range map[bool]string{false: AdviceOnPath + AdviceOnPrograms(), true: AdviceOnPrograms()} {
		got := Of(task, Context{HasPath: hasPath})
		if len(got) != 1 || !strings.HasSuffix(got[0].Text, "on n1"+advice) {
			t.Errorf("with HasPath = %t, Of = %+v; want the advice %q", hasPath, got, advice)
		}
	}
}

func TestTaskWithGPUIsNotAdvisedAnImage(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	if err := os.WriteFile(filepath.Join(dir, "python"), nil, 0o755); err != nil {
		t.Fatal(err)
	}
	task := &api.TaskStatus{Worker: "n1", Reason: tasks.NotFound, Cause: &tasks.Cause{Code: tasks.CauseNoProgram, Program: "python"}}

	got := Of(task, Context{NeedsGPU: true})
	if len(got) != 1 || !strings.HasSuffix(got[0].Text, "on n1"+AdviceOnPath+AdviceOnSetup) {
		t.Errorf("Of = %+v, want advice on -env PATH and -setup", got)
	}
}
