package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// sharedDirectoryRow measures what a worker spends on tasks that all need one large directory. Each
// measurement has a new worker, so it includes the transfer and the setup.
func sharedDirectoryRow() row {
	withOptions := func(options ...string) func(context.Context) (float64, error) {
		return func(ctx context.Context) (float64, error) { return workerSeconds(ctx, options) }
	}

	return row{
		name: "setup",
		what: "50 tasks that share a directory of 5,000 files: processor time of the worker and its processes",
		unit: "s",
		less: true,
		parties: []party{
			{"scagent, -in and -setup", withOptions("-in", "project", "-setup", "true")},
			{"scagent, -in alone", withOptions("-in", "project")},
			{"scagent, no input", withOptions()},
		},
	}
}

// projectParent makes the directory "project" with 5,000 files of 4 KiB, and returns its parent.
var projectParent = sync.OnceValues(func() (string, error) {
	for d := range 100 {
		dir := filepath.Join(tempDir, "project", strconv.Itoa(d))
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return "", err
		}

		for f := range 50 {
			if err := randomFile(filepath.Join(dir, strconv.Itoa(f)), 4<<10); err != nil {
				return "", err
			}
		}
	}
	return tempDir, nil
})

// workerSeconds runs 50 tasks on a new worker, and returns its processor time.
func workerSeconds(ctx context.Context, options []string) (float64, error) {
	dir, err := projectParent()
	if err != nil {
		return 0, err
	}

	worker, err := newRealAgent(ctx, "-cluster", "bench", "-slots", "2")
	if err != nil {
		return 0, err
	}
	defer worker.stop()

	master, err := newRealAgent(ctx, "-cluster", "bench", "-role", "master", "-join", worker.addr)
	if err != nil {
		return 0, err
	}
	defer master.stop()

	before, err := cpuWithChildren(worker.cmd.Process.Pid)
	if err != nil {
		return 0, err
	}
	if err := master.runList(ctx, dir, 50, options, "true"); err != nil {
		return 0, err
	}
	after, err := cpuWithChildren(worker.cmd.Process.Pid)
	return (after - before).Seconds(), err
}

// runList runs n tasks with scagent map, which starts in dir.
func (a *realAgent) runList(ctx context.Context, dir string, n int, options []string, argv ...string) error {
	args := []string{"map", "-addr", a.api, "-array", fmt.Sprintf("1-%d", n)}
	cmd := exec.CommandContext(ctx, a.cmd.Path, slices.Concat(args, options, []string{"--"}, argv)...)
	cmd.Dir = dir
	return runQuietly(cmd)
}

// runQuietly runs a command. Its output appears only in the error.
func runQuietly(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}

// cpuWithChildren returns the processor time of a process and of its child processes that have ended.
func cpuWithChildren(pid int) (time.Duration, error) {
	const (
		firstTime = 11 // utime, counted after the name; stime, cutime and cstime follow
		tick      = 10 * time.Millisecond
	)

	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	_, afterName, _ := strings.Cut(string(stat), ") ")

	var sum time.Duration
	for _, field := range strings.Fields(afterName)[firstTime : firstTime+4] {
		ticks, err := strconv.Atoi(field)
		if err != nil {
			return 0, err
		}
		sum += time.Duration(ticks) * tick
	}
	return sum, nil
}

// imageStartRow measures the time of a task that does nothing, in an image that is unpacked already.
func imageStartRow() row {
	return row{
		name:    "image",
		what:    "true in a prepared image, one at a time",
		unit:    "ms",
		less:    true,
		parties: []party{{"scagent map -image", startsOfScagent}, {"podman run", startsOfPodman}},
	}
}

const benchImage = "localhost/bench"

// podman returns a command of podman whose storage is in the temporary directory.
func podman(ctx context.Context, args ...string) *exec.Cmd {
	dir := filepath.Join(tempDir, "podman")
	global := []string{"--root", dir + "/root", "--runroot", dir + "/run", "--runtime", "runc"}
	return exec.CommandContext(ctx, "podman", append(global, args...)...)
}

// imageArchive has podman make an image of the static busybox of this machine, and returns its archive.
var imageArchive = sync.OnceValues(func() (string, error) {
	ctx := context.Background()
	layer := filepath.Join(tempDir, "layer.tar")
	archive := filepath.Join(tempDir, "image.tar")

	steps := []*exec.Cmd{
		exec.Command("tar", "-C", "/bin", "-cf", layer, "busybox"),
		podman(ctx, "import", layer, benchImage),
		podman(ctx, "save", "-o", archive, benchImage),
	}
	for _, step := range steps {
		if err := runQuietly(step); err != nil {
			return "", err
		}
	}
	return archive, nil
})

func startsOfScagent(ctx context.Context) (float64, error) {
	const starts = 100

	archive, err := imageArchive()
	if err != nil {
		return 0, err
	}
	a, err := newRealAgent(ctx, "-cluster", "bench", "-slots", "1")
	if err != nil {
		return 0, err
	}
	defer a.stop()

	options := []string{"-image", archive}
	if err := a.runList(ctx, tempDir, 1, options, "/busybox", "true"); err != nil { // unpacks the image
		return 0, err
	}

	began := time.Now()
	err = a.runList(ctx, tempDir, starts, options, "/busybox", "true")
	return ms(time.Since(began)) / starts, err
}

func startsOfPodman(ctx context.Context) (float64, error) {
	const starts = 10

	if _, err := imageArchive(); err != nil {
		return 0, err
	}

	// Tasks of scagent use the host's network too. The default limits of podman exceed what some machines allow.
	args := []string{
		"run", "--rm", "--pull", "never", "--network", "host",
		"--ulimit", "nofile=1024:1024", "--ulimit", "nproc=1024:1024",
		benchImage, "/busybox", "true",
	}

	began := time.Now()
	for range starts {
		if err := runQuietly(podman(ctx, args...)); err != nil {
			return 0, err
		}
	}
	return ms(time.Since(began)) / starts, nil
}
