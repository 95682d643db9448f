//go:build integration

package scenarios

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/apitest"
)

// smallDisk returns a directory that has room for 16 KiB.
func smallDisk(t *testing.T) string {
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=16k"); err != nil {
		t.Skipf("cannot mount a small disk: %v", err)
	}
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
	return dir
}

// leaveBigAndSmall is leaveBig with a second file, called small.
func leaveBigAndSmall(b **apitest.Backend) apitest.Run {
	return func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		o := leaveBig(b)(ctx, a)
		o.Outputs = append(o.Outputs, tasks.OutputFile{Name: "small", Mode: 0o644, Content: tasks.Content{Inline: []byte("s")}})
		return o
	}
}

func TestFetchOntoFullDiskWritesFilesThatFit(t *testing.T) {
	dir := smallDisk(t)
	l := newDurableLab(t, leaveBigAndSmall)
	id := strings.TrimSpace(l.call(0, "", "submit", "-q", "-detach", "-out", "*", "big"))
	l.call(0, "", "wait", id)

	l.call(1, `write "big": no space left on device`+"\nscagent: downloaded 1 file from 1 task\n", "fetch", "-out-dir", dir, id)
	if files, _ := os.ReadDir(dir); len(files) != 1 || files[0].Name() != "small" {
		t.Errorf("the disk has %v, want small", files)
	}

	l.call(0, "downloaded 1 file from 1 task\n", "fetch", "-out-dir", dir, id, "small")
	l.call(0, "downloaded 2 files from 1 task\n", "fetch", id)
}

func TestSubmitOntoFullDiskAdvisesFetch(t *testing.T) {
	dir := smallDisk(t)
	l := newDurableLab(t, leaveBigAndSmall)

	c := cmdtest.NewConsole("")
	status := command.Run(&c.Env, []string{"submit", "-addr", l.addr, "-out-dir", dir, "-out", "*", "big"})
	_, id, advised := strings.Cut(c.Err.String(), "scagent fetch -out-dir DIR ")
	if status != cmdutil.ExitOwn || !advised {
		t.Fatalf("submit = %d, %q; want %d and the advice to fetch", status, &c.Err, cmdutil.ExitOwn)
	}
	if _, err := os.Stat(filepath.Join(dir, "small")); err != nil {
		t.Error(err)
	}

	l.call(0, "downloaded 2 files from 1 task\n", "fetch", strings.TrimSpace(id))
}
