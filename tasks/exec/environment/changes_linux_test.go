package environment_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/suite"
)

// A fileUse stands for a program. It gets the path of sentFile.
type fileUse func(t *testing.T, path string)

func sentFile() tasks.Input {
	in := input("data", "old")
	in.ModTime = time.Unix(1e9, 0)
	return in
}

func TestCommandsCallsAndSetupsFindTheSameChanges(t *testing.T) {
	disks := map[string]func(*testing.T) string{"disk": suite.DirWithChangeTimes, "tmpfs": dirInMemory, "overlay": dirInOverlay}

	detectors := map[string]func(t *testing.T, dir string, use fileUse) bool{
		"command":         commandFindsChange,
		"call":            callFindsChange,
		"call in project": projectCallFindsChange,
		"setup":           setupFindsChange,
	}

	uses := []struct {
		name     string
		use      fileUse
		isChange bool
	}{
		{"read", readOnly, false},
		{"unused writable map", func(t *testing.T, path string) { must(t, unix.Munmap(mapFile(t, path))) }, false},
		{"write", overwrite, true},
		{"map", writeThroughMap, true},
		{"lasting map", writeThroughLastingMap, true},
		{"kept time", writeAndKeepTime, true},
		{"rename", replaceByRename, true},
		{"hard link", writeThroughLink, true},
	}

	for disk, newDir := range disks {
		for detector, findsChange := range detectors {
			for _, c := range uses {
				t.Run(disk+"/"+detector+"/"+c.name, func(t *testing.T) {
					if got := findsChange(t, newDir(t), c.use); got != c.isChange {
						t.Errorf("the file counts as changed: %t, want %t", got, c.isChange)
					}
				})
			}
		}
	}
}

func TestNewChangeTimeMakesNoProduct(t *testing.T) {
	link := func(t *testing.T, path string) { must(t, os.Link(path, path+".link")) }
	if setupFindsChange(t, t.TempDir(), link) {
		t.Error("a file with a further name counts as changed")
	}
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Error(err) // a setup has its own goroutine
	}
}

func dirInMemory(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "changes")
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { taskfs.RemoveAll(dir) })
	return dir
}

func dirInOverlay(t *testing.T) string {
	suite.Requires(t, suite.Mounts)

	top := suite.DirWithChangeTimes(t)
	for _, name := range []string{"lower", "upper", "work", "merged"} {
		must(t, os.Mkdir(filepath.Join(top, name), 0o755))
	}

	// Without volatile, the end of the mount syncs the whole disk.
	options := fmt.Sprintf("lowerdir=%[1]s/lower,upperdir=%[1]s/upper,workdir=%[1]s/work,volatile", top)
	if err := unix.Mount("overlay", top+"/merged", "overlay", 0, options); err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { unix.Unmount(top+"/merged", unix.MNT_DETACH) })
	return top + "/merged"
}

func readOnly(t *testing.T, path string) {
	_, err := os.ReadFile(path)
	must(t, err)
}

func overwrite(t *testing.T, path string) { must(t, os.WriteFile(path, []byte("new"), 0o644)) }

func writeAndKeepTime(t *testing.T, path string) {
	overwrite(t, path)
	must(t, os.Chtimes(path, time.Time{}, sentFile().ModTime))
}

func replaceByRename(t *testing.T, path string) {
	writeAndKeepTime(t, path+".new")
	must(t, os.Rename(path+".new", path))
}

func writeThroughLink(t *testing.T, path string) {
	must(t, os.Link(path, path+".link"))
	writeAndKeepTime(t, path+".link")
	must(t, os.Remove(path+".link"))
}

// mapFile reads the map, after which tmpfs notes no write.
func mapFile(t *testing.T, path string) []byte {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	must(t, err)
	defer f.Close()

	page, err := unix.Mmap(int(f.Fd()), 0, len("old"), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if string(page) != "old" {
		t.Errorf("Mmap = %q, %v; want the sent text", page, err)
	}
	return page
}

func writeThroughMap(t *testing.T, path string) {
	page := mapFile(t, path)
	copy(page, "new")
	must(t, unix.Munmap(page))
}

func writeThroughLastingMap(t *testing.T, path string) {
	page := mapFile(t, path)
	copy(page, "new")
	t.Cleanup(func() { unix.Munmap(page) })
}

// runWithSentFile calls program in the work directory of a task.
func runWithSentFile(t *testing.T, dir string, task *tasks.Task, program func(*workdir.Dir, *process.Spec)) tasks.Outcome {
	cfg := &workdir.Config{Root: dir + "/work"}
	cfg.Projects = workdir.NewProjects(cfg.Root, nil, nil)

	a := new(rig).attempt("")
	a.Task = task
	task.Inputs = []tasks.Input{sentFile()}

	out := workdir.Run(t.Context(), cfg, a, func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		program(d, s)
		return tasks.Outcome{}
	})
	if out.Code != tasks.OK {
		t.Fatalf("Run = %v: %s, want OK", out.Code, out.Text)
	}
	return out
}

// unmountedProject has a path that Linux cannot show, so it needs no helper process.
func unmountedProject() *tasks.Project { return &tasks.Project{Path: "C:/project"} }

func commandFindsChange(t *testing.T, dir string, use fileUse) bool {
	program := func(d *workdir.Dir, _ *process.Spec) { use(t, d.Path()+"/data") }
	out := runWithSentFile(t, dir, &tasks.Task{Added: tasks.Added{Project: unmountedProject()}}, program)
	return len(out.Outputs) > 0 && strings.Contains(describe(t, out), "data=")
}

func callFindsChange(t *testing.T, dir string, use fileUse) bool {
	return askAfterCall(t, dir, nil, use, func(r *workdir.Resident) bool { return r.Reset() != nil })
}

func projectCallFindsChange(t *testing.T, dir string, use fileUse) bool {
	return askAfterCall(t, dir, unmountedProject(), use, (*workdir.Resident).HasChangedProject)
}

func askAfterCall(t *testing.T, dir string, p *tasks.Project, use fileUse, ask func(*workdir.Resident) bool) (answer bool) {
	runWithSentFile(t, dir, &tasks.Task{Added: tasks.Added{Project: p}, Callee: &tasks.Callee{}}, func(d *workdir.Dir, s *process.Spec) {
		r, err := d.Settle(s)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()

		use(t, d.Path()+"/data")
		answer = ask(r)
	})
	return answer
}

func setupFindsChange(t *testing.T, dir string, use fileUse) bool {
	r := newRig(t, func(cfg *environment.Config) {
		cfg.Root = dir + "/env"
		cfg.Work.Root = dir + "/work"
		cfg.RunProgram = func(_ context.Context, _ *execution.Attempt, s *process.Spec) tasks.Outcome {
			use(t, s.Dir+"/data")
			return tasks.Outcome{}
		}
	})

	a := r.attempt("use")
	a.Task.Setup.Apart = true
	a.Task.Setup.Inputs = []tasks.Input{sentFile()}
	a.Task.Inputs = []tasks.Input{input("data", "local")}

	out := r.Run(t.Context(), a, func(*workdir.Dir, *process.Spec) tasks.Outcome { return tasks.Outcome{} })
	if out.Code != tasks.OK {
		t.Fatalf("Run = %v: %s, want OK", out.Code, out.Text)
	}
	return strings.Contains(out.Text, "which the setup changed")
}
