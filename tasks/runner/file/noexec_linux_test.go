package file_test

import (
	"bytes"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/runner/cmdrun"
	"github.com/scagent/scagent/tasks/runner/file"
)

// On a file system that is mounted noexec only programs that were sent there cannot run. Other workers
// can try them.
func TestWorkDirectoryWithoutExec(t *testing.T) {
	root := t.TempDir()
	if err := unix.Mount("tmpfs", root, "tmpfs", unix.MS_NOEXEC, ""); err != nil {
		t.Skipf("no file system can be mounted here: %v", err)
	}
	defer unix.Unmount(root, unix.MNT_DETACH)
	program, err := os.ReadFile("/bin/true")
	if err != nil {
		t.Fatal(err)
	}
	sent := []tasks.Input{{Name: "prog", Mode: 0o755, Content: tasks.Content{Inline: program}}}
	cfg := workdir.Config{Root: root}
	files := file.New(cfg)
	commands := cmdrun.New(cfg)
	for _, c := range []struct {
		name string
		task tasks.Task
		runs bool
	}{
		{"command", tasks.Task{Argv: []string{"true"}}, true},
		{"shell line", tasks.Task{Shell: "echo x"}, true},
		{"script", script("a.sh", "#!/bin/sh\necho x\n"), true},
		{"program", script("a", string(program)), false},
		{"program of -in", tasks.Task{Argv: []string{"./prog"}, Inputs: sent}, false},
	} {
		want := tasks.Outcome{}
		if !c.runs {
			want = tasks.Outcome{Code: tasks.NotExecutable, Fault: tasks.FaultStart}
		}
		var out bytes.Buffer
		a := execution.Attempt{Task: &c.task, ID: newID(), N: 1, Slots: 1, Stdout: &out, Stderr: &out}
		run := commands.Run
		if c.task.Kind == tasks.File {
			run = files.Run
		}
		if got := run(t.Context(), &a); got.Code != want.Code || got.Fault != want.Fault {
			t.Errorf("%s: %+v, output %q; want code %v, fault %v", c.name, got, out.String(), want.Code, want.Fault)
		}
	}
}
