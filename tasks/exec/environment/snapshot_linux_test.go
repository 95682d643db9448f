package environment_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/lazyfs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/test/harness/snapshottest"
)

// snapshotRig runs lines in a snapshot that has the shell of this host. It is its own lazyfs.Source.
type snapshotRig struct {
	runID tasks.ID
	*snapshottest.Host
	t     *testing.T
	work  workdir.Config
	blobs string
	image *tasks.Image

	fallbacks *fallback.Log

	mu      sync.Mutex
	asked   []string                               // the hashes of files, or of packs without FUSE
	arrival map[string]func(context.Context) error // precedes that of a file, by hash
}

func newSnapshotRig(t *testing.T, hasFUSE bool, files ...string) *snapshotRig {
	if why := sandbox.ProbeImage(t.TempDir(), rootfs.Owner(nil).InBox()); why != nil {
		t.Skip(why)
	}
	libraries, err := exec.Command("ldd", "/bin/sh").Output()
	if err != nil {
		t.Skip("ldd /bin/sh:", err)
	}

	r := &snapshotRig{Host: snapshottest.NewHost(t), t: t, blobs: t.TempDir(), arrival: map[string]func(context.Context) error{}}
	r.Options.Include = regexp.MustCompile(`/\S+`).FindAllString("/bin/sh "+string(libraries), -1)
	r.Write(files...)
	r.image, _ = r.Freeze()

	state := t.TempDir()
	room := budget.New(budget.Config{Dir: state, Bytes: 1 << 30})
	t.Cleanup(room.Close)

	r.fallbacks = fallback.New(slog.New(slog.DiscardHandler))
	cfg := rootfs.Config{Dir: state + "/images", Budget: room, Fallbacks: r.fallbacks, Temporary: true}
	if hasFUSE {
		device, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
		if err != nil {
			t.Skip(err)
		}
		device.Close()
		cfg.OpenSnapshot = func(string, string) lazyfs.Source { return r }
	}
	images := rootfs.New(cfg)
	t.Cleanup(images.Close)

	r.work = workdir.Config{Root: state + "/work"}
	r.work.Projects = workdir.NewProjects(r.work.Root, nil, []string{state})
	cache := environment.New(environment.Config{Root: state + "/env", Work: r.work, Images: images, Temporary: true})
	t.Cleanup(cache.Close)
	r.work.Environments = cache
	return r
}

// newTaskID returns a random ID. Attempts that overlap need different IDs, because the end of an attempt kills the processes
// that have its ID in their environment.
func newTaskID() (id tasks.ID) {
	rand.Read(id[:])
	return id
}

func hashOf(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

func (r *snapshotRig) note(hash string) func(context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.asked = append(r.asked, hash)
	return r.arrival[hash]
}

func (r *snapshotRig) wasAsked(hash string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Contains(r.asked, hash)
}

func (r *snapshotRig) before(hash string, do func(context.Context) error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.arrival[hash] = do
}

func (r *snapshotRig) Path(ctx context.Context, _ tasks.ID, c catalog.Packed) (string, error) {
	if wait := r.note(c.Hash); wait != nil {
		if err := wait(ctx); err != nil {
			return "", err
		}
	}

	data, err := r.Load(c)
	f, createErr := os.CreateTemp(r.blobs, "")
	if err := errors.Join(err, createErr); err != nil {
		return "", err
	}
	defer f.Close()

	_, err = f.Write(data)
	return f.Name(), err
}

func (r *snapshotRig) FetchAhead(_ tasks.ID, contents []catalog.Packed) {
	for _, c := range contents {
		r.note("ahead " + c.Hash)
	}
}

func (r *snapshotRig) IsAway() bool { return false }
func (r *snapshotRig) Close()       {}

type openBlob struct{ *bytes.Reader }

func (openBlob) Close() error { return nil }

// run returns the words that a task prints.
func (r *snapshotRig) run(ctx context.Context, task tasks.Task) (string, tasks.Outcome) {
	task.Kind = tasks.Command
	task.Image = r.image
	task.Shell = r.Expand(task.Shell)

	var printed bytes.Buffer
	a := &execution.Attempt{Task: &task, ID: newTaskID(), Run: r.runID, Stdout: &printed, Stderr: io.Discard}
	a.Keep = func(path string) (tasks.Content, error) {
		b, err := os.ReadFile(path)
		return tasks.Content{Inline: b}, err
	}
	a.Open = func(_ context.Context, c *tasks.Content) (io.ReadCloser, error) {
		r.note(c.Blob)
		return openBlob{bytes.NewReader(r.Blob(c.Blob))}, nil
	}

	out := workdir.Run(ctx, &r.work, a, func(_ *workdir.Dir, s *process.Spec) tasks.Outcome {
		exit, err := process.Run(ctx, s)
		if err != nil {
			return process.Failure(ctx, err)
		}
		return exit.Outcome(ctx)
	})
	return strings.Join(strings.Fields(printed.String()), " "), out
}

func (r *snapshotRig) wantPrinted(task tasks.Task, want string) tasks.Outcome {
	r.t.Helper()

	got, out := r.run(r.t.Context(), task)
	if want = r.Expand(want); got != want || out.Code != tasks.OK {
		r.t.Errorf("the task prints %q with the outcome %+v, want %q", got, out, want)
	}
	return out
}

func (r *snapshotRig) wantLost(task tasks.Task) {
	r.t.Helper()

	if got, out := r.run(r.t.Context(), task); got != "" || out.Code != tasks.Lost || !out.Cause.Is(tasks.CauseUnreadFile) {
		r.t.Errorf("the task prints %q with the outcome %+v, want nothing and a loss", got, out)
	}
}

func withAndWithoutFUSE(t *testing.T, test func(t *testing.T, hasFUSE bool)) {
	t.Run("FUSE", func(t *testing.T) { test(t, true) })
	t.Run("unpacked", func(t *testing.T) { test(t, false) })
}

const readsData = `if read text <$ROOT/usr/data; then echo $text; else echo missing; fi`

func TestTaskSeesTheSnapshotAndChangesOnlyItsOwnView(t *testing.T) {
	withAndWithoutFUSE(t, func(t *testing.T, hasFUSE bool) {
		r := newSnapshotRig(t, hasFUSE, "usr/bin/tool 755 #!/bin/sh\necho ran", "usr/data 644 first\n", "usr/link -> data", "usr/empty 644 ")

		line := `tool; read text <$ROOT/usr/link; echo $text $HOME $ROOT/usr/e*; echo changed >$ROOT/usr/data && echo new >~/file`
		for range 2 {
			r.wantPrinted(tasks.Task{Shell: line}, "ran first $ROOT/home/me $ROOT/usr/empty")
		}
	})
}

func TestEnvironmentInTheProjectAppearsAndIsNoChange(t *testing.T) {
	withAndWithoutFUSE(t, func(t *testing.T, hasFUSE bool) {
		r := newSnapshotRig(t, hasFUSE, "app/.venv/pyvenv.cfg 644 venv\n")
		r.Options.Project = "$ROOT/app"
		r.image, _ = r.Freeze()

		task := tasks.Task{Shell: "read text <.venv/pyvenv.cfg; echo $text $PWD", Added: tasks.Added{Project: &tasks.Project{Path: r.Root + "/app"}}}
		if out := r.wantPrinted(task, "venv $ROOT/app"); len(out.Outputs) > 0 && bytes.Contains(out.Outputs[0].Inline, []byte(".venv")) {
			t.Errorf("the task returns the changes %q", out.Outputs[0].Inline)
		}
	})
}

func TestOnlyOpenedFilesAreFetched(t *testing.T) {
	r := newSnapshotRig(t, true, "usr/data 644 read\n", "usr/other 644 unread")
	r.wantPrinted(tasks.Task{Shell: "test -s $ROOT/usr/other && " + readsData}, "read")

	if r.wasAsked(hashOf("unread")) {
		t.Error("a file was fetched that no task has opened")
	}
}

func TestLibrariesAndNeighboursAreFetchedAhead(t *testing.T) {
	r := newSnapshotRig(t, true, "usr/a.h 644 a", "usr/b.h 644 b", "usr/c.h 644 c", "usr/d.h 644 d", "usr/e.txt 644 e")
	r.wantPrinted(tasks.Task{Shell: "cd $ROOT/usr; : <a.h; : <b.h; : <c.h"}, "")

	library, _ := os.ReadFile(r.Options.Include[1])
	for !r.wasAsked("ahead "+hashOf("d")) || !r.wasAsked("ahead "+hashOf(string(library))) {
		time.Sleep(10 * time.Millisecond)
	}
	if r.wasAsked("ahead " + hashOf("e")) {
		t.Error("a file with another ending was fetched ahead")
	}
}

func TestFailedReadLosesOnlyItsOwnAttempt(t *testing.T) {
	r := newSnapshotRig(t, true, "usr/data 644 data\n", "usr/slow 644 slow\n")

	waits, failed := make(chan struct{}), make(chan struct{})
	r.before(hashOf("data\n"), func(context.Context) error { return errors.New("no way") })
	r.before(hashOf("slow\n"), func(context.Context) error {
		close(waits)
		<-failed
		return nil
	})

	var other sync.WaitGroup
	other.Go(func() { r.wantPrinted(tasks.Task{Shell: "read text <$ROOT/usr/slow; echo $text"}, "slow") })
	<-waits
	r.wantLost(tasks.Task{Shell: readsData})
	close(failed)
	other.Wait()

	r.before(hashOf("data\n"), nil)
	r.wantPrinted(tasks.Task{Shell: readsData}, "data")
}

func TestSetupWithAFailedReadIsNotKept(t *testing.T) {
	r := newSnapshotRig(t, true, "usr/data 644 data\n")
	task := tasks.Task{Shell: "read text <made; echo $text", Setup: &tasks.Setup{Line: r.Expand(readsData + " >made")}}

	r.before(hashOf("data\n"), func(context.Context) error { return errors.New("no way") })
	r.wantLost(task)

	r.before(hashOf("data\n"), nil)
	r.wantPrinted(task, "data")
}

// servers returns the servers of views that this process has started.
func servers() (pids []int) {
	lists, _ := filepath.Glob("/proc/self/task/*/children")
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		for child := range strings.FieldsSeq(string(children)) {
			var pid int
			fmt.Sscan(child, &pid)
			if line, _ := os.ReadFile("/proc/" + child + "/cmdline"); bytes.Contains(line, []byte("__"+lazyfs.Name)) {
				pids = append(pids, pid)
			}
		}
	}
	return pids
}

func killServers() {
	for _, pid := range servers() {
		syscall.Kill(pid, syscall.SIGKILL)
	}
}

func TestViewDoesNotCoverFileThatItsServerReads(t *testing.T) {
	const ofCLibrary = "/sys/devices/system/cpu/online"
	if _, err := os.Stat(ofCLibrary); err != nil {
		t.Skip(err)
	}

	r := newSnapshotRig(t, true, "usr/data 644 first\n")
	r.wantPrinted(tasks.Task{Shell: readsData}, "first")

	pids := servers()
	if len(pids) == 0 {
		t.Fatal("no server runs")
	}
	for _, pid := range pids {
		if _, err := os.Stat(fmt.Sprintf("/proc/%d/root%s", pid, ofCLibrary)); err != nil {
			t.Error(err)
		}
	}
}

func TestEndOfTheServerLosesTheAttemptWhateverItsStatus(t *testing.T) {
	r := newSnapshotRig(t, true, "usr/data 644 data\n")
	r.before(hashOf("data\n"), func(ctx context.Context) error {
		killServers()
		<-ctx.Done()
		return ctx.Err()
	})
	r.wantLost(tasks.Task{Shell: readsData + " >/dev/null"})

	r.before(hashOf("data\n"), nil)
	r.wantPrinted(tasks.Task{Shell: readsData}, "data")

	if counts := r.fallbacks.Counts(); counts["snapshot_server_ended"] != 1 {
		t.Errorf("the fallbacks are %v, want snapshot_server_ended once", counts)
	}
}

func TestTaskThatWaitsForAFileCanBeCancelled(t *testing.T) {
	shell, err := os.ReadFile("/bin/sh")
	if err != nil {
		t.Skip(err)
	}

	for name, awaited := range map[string]string{"its program": string(shell), "a later file": "data\n"} {
		t.Run(name, func(t *testing.T) {
			r := newSnapshotRig(t, true, "usr/data 644 data\n")
			ctx, cancel := context.WithCancel(t.Context())
			r.before(hashOf(awaited), func(waiting context.Context) error {
				cancel()
				<-waiting.Done()
				return waiting.Err()
			})

			if got, out := r.run(ctx, tasks.Task{Shell: readsData}); got != "" || out.Code != tasks.Cancelled {
				t.Errorf("the task prints %q with the outcome %+v, want nothing and a cancellation", got, out)
			}
		})
	}
}

func TestDeletedCacheIsFetchedAgain(t *testing.T) {
	r := newSnapshotRig(t, true, "usr/data 644 data\n")
	r.wantPrinted(tasks.Task{Shell: readsData}, "data")

	files, _ := filepath.Glob(r.blobs + "/*")
	for _, file := range files {
		os.Remove(file)
	}
	r.wantPrinted(tasks.Task{Shell: readsData}, "data")
}

func TestWorkerWithoutFUSEReceivesEachPackOnce(t *testing.T) {
	r := newSnapshotRig(t, false, "usr/data 644 data\n", "usr/version 644 1")
	r.wantPrinted(tasks.Task{Shell: readsData}, "data")
	earlier := r.image.Variants[0].Layers

	r.Write("usr/new 644 new\n")
	r.image, _ = r.Freeze()
	r.asked = nil
	r.wantPrinted(tasks.Task{Shell: "read text <$ROOT/usr/new; echo $text; " + readsData}, "new data")

	if slices.ContainsFunc(earlier, func(layer tasks.Content) bool { return r.wasAsked(layer.Blob) }) {
		t.Error("the worker has opened a pack of the first snapshot again")
	}
}
