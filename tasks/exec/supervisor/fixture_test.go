//go:build linux

package supervisor_test

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/supervisor"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestMain(m *testing.M) {
	if os.Args[0] == "/proc/self/exe" { // an agent inside a task
		os.Args[0] = "scagent"
	}
	helpers := map[string]func() int{supervisor.Name: supervisor.Main, "agent": agent}
	helper.Serve(helpers)
	helper.Offer(helpers)
	back := moveAside()
	status := suite.Run(m)
	back()
	os.Exit(status)
}

// moveAside moves this process, and so the agents that it starts, into its own cgroup, if there are
// cgroups. Otherwise agents of other tests on this machine could remove the cgroups of an agent that
// is killed here.
func moveAside() (back func()) {
	back = func() {}
	dir, err := os.MkdirTemp("", "scagent-test-")
	if err != nil {
		return back
	}
	defer os.RemoveAll(dir)
	n, err := process.OpenNets(process.Brood{Dir: dir}, nil, quiet)
	if err != nil || n.Brood().Cgroup == "" {
		return back
	}
	defer n.Close()
	base := filepath.Dir(n.Brood().Cgroup)
	aside, err := os.MkdirTemp(base, "supervisor-test.")
	if err != nil {
		return back
	}
	move := func(to string) error {
		return os.WriteFile(to+"/cgroup.procs", []byte(strconv.Itoa(os.Getpid())), 0)
	}
	if move(aside) != nil {
		os.Remove(aside)
		return back
	}
	return func() {
		if err := errors.Join(move(base), os.Remove(aside)); err != nil {
			fmt.Println(err)
		}
	}
}

var quiet = slog.New(slog.DiscardHandler)

// patience bounds the wait for events that should come at once.
const patience = 3 * time.Minute

// agent is the main function of a small agent. It runs a task that leaves processes behind in several
// ways, prints that they run, and closes when its input ends.
func agent() int {
	if os.Getenv("NO_CGROUPS") != "" {
		mounts, _ := os.ReadFile("/proc/self/mountinfo")
		for line := range strings.Lines(string(mounts)) {
			if strings.Contains(line, " - cgroup2 ") {
				unix.Unmount(strings.Fields(line)[4], unix.MNT_DETACH)
			}
		}
	}
	s, err := supervisor.Open(supervisor.Config{Root: os.Getenv("ROOT"), Helper: true, Remove: os.Getenv("REMOVE"), Logger: logs.From(log.New(os.Stderr, "", 0))})
	if err != nil {
		fmt.Println(err)
		return 1
	}
	if has := s.Nets().Brood().Cgroup != ""; has && os.Getenv("NO_CGROUPS") != "" || !has && os.Getenv("CGROUPS") != "" {
		fmt.Println("cgroups: want", !has)
		return 1
	}
	at := &execution.Attempt{Task: &tasks.Task{}, N: 1, Stdout: os.Stdout, Stderr: os.Stderr}
	rand.Read(at.ID[:]) // unique, since processes are found and killed by it
	cfg := &workdir.Config{Root: s.Dir(), Nets: s.Nets()}
	ctx, cancel := context.WithCancelCause(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		workdir.Run(ctx, cfg, at, func(d *workdir.Dir, spec *process.Spec) tasks.Outcome {
			if path := os.Getenv("ELSEWHERE"); path != "" {
				if err := d.Elsewhere(path); err != nil {
					fmt.Println(err)
				}
			}
			m := os.Getenv("MARKER")
			spec.Argv = []string{"/bin/sh", "-c", `mkdir -p a/b && chmod 500 a
				(env -i setsid /bin/sleep ` + m + ` </dev/null >/dev/null 2>&1 &)
				setsid sleep ` + m + ` >/dev/null 2>&1 &
				sleep ` + m + ` &
				echo ready; ls /proc/self/fd | wc -l
				exec sleep ` + m}
			if root := os.Getenv("INNER_ROOT"); root != "" {
				spec.Argv = []string{"/proc/self/exe", "__agent"}
				spec.Env = append(spec.Env, "ROOT="+root, "MARKER="+m, "NO_CGROUPS="+os.Getenv("NO_CGROUPS"))
				spec.Stdin, _ = io.Pipe() // it does not end
			}
			ex, err := process.Run(ctx, spec)
			if err != nil {
				fmt.Println(err)
			}
			return ex.Outcome(ctx)
		})
	}()
	io.Copy(io.Discard, os.Stdin)
	cancel(&tasks.StopError{Reason: tasks.StopKill})
	<-done
	if err := s.Close(); err != nil {
		fmt.Println(err)
		return 1
	}
	return 0
}

var markers atomic.Int64

// fixture is an agent process with its task and its root directory.
type fixture struct {
	t      *testing.T
	marker string
	root   string
	cmd    *exec.Cmd
	stdin  io.WriteCloser
	out    *bufio.Reader
}

// start starts an agent, and waits for the four processes of its task and all their output.
func start(t *testing.T, root string, change func(*exec.Cmd)) *fixture {
	t.Helper()
	f := &fixture{t: t, marker: fmt.Sprintf("87654.%07d%06d", os.Getpid(), markers.Add(1)), root: root}
	cmd, err := helper.Command("agent")
	if err != nil {
		t.Fatal(err)
	}
	f.cmd = cmd
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "ROOT=" + root, "MARKER=" + f.marker}
	if change != nil {
		change(cmd)
	}
	if f.stdin, err = cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	f.out = bufio.NewReader(out)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
		for _, pid := range f.tasks() {
			syscall.Kill(pid, syscall.SIGKILL)
		}
		taskfs.RemoveAll(root) // t.TempDir cannot remove the read-only directories of the task, and reports what is left
	})
	if line, err := f.out.ReadString('\n'); line != "ready\n" {
		t.Fatalf("the agent printed %q, %v", line, err)
	}
	if line, err := f.out.ReadString('\n'); err != nil { // the number of files that the task has open
		t.Fatalf("the agent printed %q, %v", line, err)
	}
	f.await("four processes of the task", func() bool { return len(f.tasks()) == 4 })
	return f
}

// await waits until ok returns true. what describes this for the text of a failure.
func (f *fixture) await(what string, ok func() bool) time.Duration {
	f.t.Helper()
	begin := time.Now()
	for !ok() {
		if time.Since(begin) > patience {
			f.t.Fatalf("after %v still waiting for: %s; processes of the task: %v; directories: %v", patience, what, f.tasks(), f.dirs())
		}
		time.Sleep(2 * time.Millisecond)
	}
	return time.Since(begin)
}

// processes returns the processes for which ok returns true.
func processes(ok func(pid int, argv []string) bool) (pids []int) {
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, f := range files {
		b, _ := os.ReadFile(f)
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(f)))
		if len(b) > 0 && ok(pid, strings.Split(strings.TrimSuffix(string(b), "\x00"), "\x00")) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// tasks returns the processes of the agent's task.
func (f *fixture) tasks() []int {
	return processes(func(_ int, argv []string) bool { return len(argv) == 2 && argv[1] == f.marker })
}

// supervisors returns the supervisor processes that are children of the agent.
func (f *fixture) supervisors() []int { return helpersOf(f.cmd.Process.Pid, "__supervisor") }

// helpersOf returns the child processes of a process that run a helper.
func helpersOf(parent int, name string) []int {
	return processes(func(pid int, argv []string) bool {
		b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		_, rest, _ := strings.Cut(string(b), ") ")
		fields := strings.Fields(rest)
		return len(argv) == 2 && argv[1] == name && len(fields) > 1 && fields[1] == strconv.Itoa(parent)
	})
}

// supervisor waits until the supervisor process ignores signals, and returns its id.
func (f *fixture) supervisor() int {
	f.t.Helper()
	return f.supervisorOf(f.cmd.Process.Pid)
}

func (f *fixture) supervisorOf(agent int) int {
	f.t.Helper()
	pid := 0
	f.await("one supervisor process that ignores SIGTERM", func() bool {
		pids := helpersOf(agent, "__supervisor")
		if len(pids) != 1 {
			return false
		}
		pid = pids[0]
		b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		_, mask, _ := strings.Cut(string(b), "SigIgn:\t")
		mask, _, _ = strings.Cut(mask, "\n")
		n, _ := strconv.ParseUint(mask, 16, 64)
		return n&(1<<(syscall.SIGTERM-1)) != 0
	})
	return pid
}

// dirs returns the names in the root directory.
func (f *fixture) dirs() []string {
	entries, err := os.ReadDir(f.root)
	if err != nil {
		f.t.Error(err)
	}
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// cgroup returns the cgroup of the agent's tasks.
func (f *fixture) cgroup() string {
	f.t.Helper()
	b, err := os.ReadFile(filepath.Join(f.root, f.dirs()[0], ".brood"))
	if err != nil {
		f.t.Fatal(err)
	}
	_, path, _ := strings.Cut(string(b), `"Cgroup":"`)
	path, _, _ = strings.Cut(path, `"`)
	return path
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

func kill(pid int, sig syscall.Signal) { syscall.Kill(pid, sig) }

// eachWay runs a test with cgroups and without them, where possible.
func eachWay(t *testing.T, fn func(t *testing.T, change func(*exec.Cmd))) {
	t.Run("cgroups", func(t *testing.T) {
		n, err := process.OpenNets(process.Brood{Dir: t.TempDir()}, nil, quiet)
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		if n.Brood().Cgroup == "" {
			t.Skip("there are no cgroups")
		}
		fn(t, func(cmd *exec.Cmd) { cmd.Env = append(cmd.Env, "CGROUPS=1") })
	})
	t.Run("no cgroups", func(t *testing.T) {
		suite.Requires(t, suite.Mounts)
		fn(t, withoutCgroups)
	})
}

func withoutCgroups(cmd *exec.Cmd) {
	cmd.Env = append(cmd.Env, "NO_CGROUPS=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: unix.CLONE_NEWNS}
}
