package workdir_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// layoutHost runs attempts with the files of a project in laid-out directories.
type layoutHost struct {
	t                testing.TB
	cfg              *workdir.Config
	budget           *budget.Budget
	fallbacks        *fallback.Log
	project          string
	view             *workdir.View // nil: none
	task             tasks.Task
	started, perList uint32 // tasks
}

// longAgo is the time of the files of a project. Later times differ between two directories.
var longAgo = time.Unix(1e9, 0)

func newLayoutHost(t testing.TB, disk string, u *process.User) *layoutHost {
	top, err := os.MkdirTemp(disk, "layout")
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { taskfs.RemoveAll(top) })

	h := &layoutHost{t: t, perList: 8, project: top + "/project", budget: budget.New(budget.Config{Dir: top, Bytes: 1 << 30})}
	h.cfg = &workdir.Config{Root: top + "/work", User: u}
	h.cfg.Layouts = workdir.NewLayouts(h.cfg.Root, u, h.budget)
	t.Cleanup(h.cfg.Layouts.Close)
	h.must(taskfs.MakeRoot(h.cfg.Root))

	h.fallbacks = fallback.New(slog.New(slog.DiscardHandler))
	h.cfg.Layouts.SetFallbacks(h.fallbacks)

	h.writeProject(h.project, "a", "a/b", "c")
	h.pack()
	return h
}

func (h *layoutHost) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

// writeProject fills directories with files and links. The last one is read-only.
func (h *layoutHost) writeProject(top string, dirs ...string) {
	for _, dir := range dirs {
		h.must(os.MkdirAll(filepath.Join(top, dir), 0o755))
		for _, name := range []string{"1", "2", "3", "4", "apart"} {
			h.must(os.WriteFile(filepath.Join(top, dir, name), []byte(top+dir+name), 0o644))
		}
		h.must(os.Symlink("1", filepath.Join(top, dir, "link")))
		h.must(os.Link(filepath.Join(top, dirs[0], "4"), filepath.Join(top, dir, "same")))
	}
	h.must(os.Chmod(filepath.Join(top, dirs[len(dirs)-1]), 0o555))

	for _, name := range namesBelow(top) {
		h.must(os.Chtimes(filepath.Join(top, name), longAgo, longAgo))
		if u := h.cfg.User; u != nil {
			h.must(os.Lchown(filepath.Join(top, name), int(u.UID), int(u.GID)))
		}
	}
}

// pack gives later attempts the present files of the project.
func (h *layoutHost) pack() {
	h.task.Inputs = []tasks.Input{inline("own/without-time", "x", 0o755)}

	var packed bytes.Buffer
	w := filetree.NewWriter(&packed)
	to := filetree.NewPacker(w)
	to.Note = func(string) {}
	to.Apart = func(path, name string, st fs.FileInfo) bool {
		if filepath.Base(name) != "apart" {
			return false
		}
		content, _ := os.ReadFile(path)
		h.task.Inputs = append(h.task.Inputs, inline(name, string(content), uint32(st.Mode())))
		return true
	}
	h.must(errors.Join(to.Add(h.project, "."), w.Close()))
	h.task.Tree = &tasks.Content{Inline: packed.Bytes()}
}

func (h *layoutHost) run(program func(dir string)) { h.runWith(h.cfg, program) }

func (h *layoutHost) runWith(cfg *workdir.Config, program func(dir string)) {
	h.t.Helper()
	a := attempt(&h.task, nil)
	h.started++
	a.N = h.started
	a.Run = tasks.ID{}
	a.Run[0] = byte(h.started / h.perList)

	do := func(d *workdir.Dir, _ *process.Spec) tasks.Outcome {
		program(d.Base())
		return tasks.Outcome{}
	}

	var out tasks.Outcome
	if h.view == nil {
		out = workdir.Run(h.t.Context(), cfg, a, do)
	} else {
		out = workdir.RunIn(h.t.Context(), cfg, a, *h.view, do)
	}
	if out.Code != tasks.OK || out.Text != "" {
		h.t.Fatalf("attempt %d: %v: %s", a.N, out.Code, out.Text)
	}
}

func namesBelow(top string) (names []string) {
	fs.WalkDir(os.DirFS(top), ".", func(name string, _ fs.DirEntry, _ error) error {
		names = append(names, name)
		return nil
	})
	return names
}

// inodes runs an attempt, and returns the inode numbers of the project's files. Unlike change times, these stay the same when
// an unrelated process on the machine makes the worker move the files to a new directory.
func (h *layoutHost) inodes() map[string]uint64 {
	inodes := map[string]uint64{}
	h.run(func(dir string) {
		for _, name := range namesBelow(dir) {
			// The descriptor stays open, so that no new file gets the same number.
			fd, err := unix.Open(filepath.Join(dir, name), unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
			h.must(err)
			h.t.Cleanup(func() { unix.Close(fd) })

			var st unix.Stat_t
			h.must(unix.Fstat(fd, &st))
			if st.Mode&unix.S_IFMT == unix.S_IFREG && !strings.HasPrefix(name, "own/") {
				inodes[name] = st.Ino
			}
		}
	})
	return inodes
}

// writtenAfter returns the files that are written again for the attempt that follows step.
func (h *layoutHost) writtenAfter(step func()) (names []string) {
	before := h.inodes()
	time.Sleep(20 * time.Millisecond) // the clock of the file system must tick
	step()

	for name, inode := range h.inodes() {
		if inode != before[name] {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (h *layoutHost) wantWritten(want string, step func()) {
	h.t.Helper()
	if got := strings.Join(h.writtenAfter(step), " "); got != want {
		h.t.Errorf("the next task got %q anew, want %q", got, want)
	}
}

func (h *layoutHost) wantNewDirectory(step func()) {
	h.t.Helper()
	if got, all := h.writtenAfter(step), h.inodes(); len(got) != len(all) {
		h.t.Errorf("the next task got only %q anew, want all files", got)
	}
}

func (h *layoutHost) wantOneFallback(reason string) {
	h.t.Helper()
	if counts := h.fallbacks.Counts(); counts[reason] != 1 {
		h.t.Errorf("the fallbacks are %v, want %s once", counts, reason)
	}
}

func TestNextTaskGetsOnlyTheDifference(t *testing.T) {
	for _, disk := range []string{"", "/dev/shm"} {
		h := newLayoutHost(t, disk, nil)
		h.wantWritten("", func() {})

		h.wantWritten("a/2 a/b/apart", func() {
			h.run(func(dir string) {
				h.must(errors.Join(os.Remove(dir+"/a/2"), os.Truncate(dir+"/a/b/apart", 0), os.Mkdir(dir+"/a/new", 0o700)))
			})
		})

		h.wantWritten("c/3", func() {
			h.must(os.WriteFile(h.project+"/c/3", []byte("edited"), 0))
			h.pack()
		})
	}
}

func TestCopyOfSetupGetsOnlyTheDifference(t *testing.T) {
	h := newLayoutHost(t, "", nil)
	h.useSetup("")

	h.wantWritten("lib/2", func() {
		h.run(func(dir string) { h.must(os.Remove(dir + "/lib/2")) })
	})
}

// useSetup lays prepared files below the inputs.
func (h *layoutHost) useSetup(sub string) {
	files := h.project + "-setup/files"
	h.writeProject(filepath.Join(files, sub), "lib", "a", "a/b/1", "lib/fixed")
	h.view = &workdir.View{Sub: sub, Below: []string{files}}
}

func TestDirectoryServesOneOwner(t *testing.T) {
	h := newLayoutHost(t, "", nil)
	h.wantNewDirectory(func() { h.task.Owner = "another@host" })
}

func TestBudgetListsAndClearsDirectory(t *testing.T) {
	h := newLayoutHost(t, "", nil)
	h.wantNewDirectory(func() {
		if removed := h.budget.Clear(); len(removed) != 1 || removed[0].Kind != budget.Directory || removed[0].Label != "a/1 and 21 more" {
			t.Errorf("Clear = %+v, want the directory", removed)
		}
		if left := namesBelow(h.cfg.Root); len(left) > 2 {
			t.Errorf("after Clear there are %q", left)
		}
	})
	h.wantOneFallback("dir_no_space")
}

func TestTaskWithAClosedDirectoryRunsWithoutAPlan(t *testing.T) {
	h := newLayoutHost(t, "", nil)

	// Only some agents have the right to read such a directory.
	h.task.Inputs = append(h.task.Inputs, tasks.Input{Name: "closed", Mode: uint32(fs.ModeDir | 0o300)})

	h.run(func(string) {})
	h.wantOneFallback("dir_no_plan")
}

func TestFileThatChangesBetweenJobsIsRepaired(t *testing.T) {
	h := newLayoutHost(t, "", nil)
	h.wantWritten("a/1", func() {
		h.must(os.Truncate(h.cfg.Root+"/laid-out/1/a/1", 0))
		h.started += h.perList
	})
}

func TestSurvivingProcessCostsTheDirectory(t *testing.T) {
	for _, hasOpenFile := range []bool{false, true} {
		h := newLayoutHost(t, "", nil)
		survivor := exec.Command("sleep", "1000")

		h.wantNewDirectory(func() {
			h.run(func(dir string) {
				f, err := os.OpenFile(dir+"/a/1", os.O_WRONLY, 0)
				h.must(err)
				defer f.Close()

				if hasOpenFile {
					survivor.Stdout = f
				} else {
					survivor.Dir = dir + "/a"
				}
				h.must(survivor.Start())

				// A program gets its name a moment after its start.
				for name := []byte{}; string(name) != "sleep\n"; time.Sleep(time.Millisecond) {
					name, err = os.ReadFile(fmt.Sprintf("/proc/%d/comm", survivor.Process.Pid))
					h.must(err)
				}
			})
		})

		survivor.Process.Kill()
		survivor.Wait()
		h.wantOneFallback("dir_in_use")
	}
}

func BenchmarkFurtherTask(b *testing.B) {
	h := newLayoutHost(b, "/var/tmp", nil)
	h.perList = math.MaxUint32
	for i := range 5000 {
		h.must(os.WriteFile(fmt.Sprint(h.project, "/a/file", i), nil, 0o644))
	}
	h.pack()
	h.run(func(string) {})

	for b.Loop() {
		h.run(func(string) {})
	}
}
