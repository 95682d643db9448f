package process_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/process"
)

// deadChildren returns the children of this process that have exited and are not reaped.
func deadChildren() (pids []int) {
	files, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, f := range files {
		b, _ := os.ReadFile(f)
		if rest := strings.Fields(string(b[strings.LastIndexByte(string(b), ')')+1:])); len(rest) > 1 && rest[0] == "Z" && rest[1] == strconv.Itoa(os.Getpid()) {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(f)))
			pids = append(pids, pid)
		}
	}
	return pids
}

// As process 1 of a container the agent gets orphans. It must reap only these, since something else
// waits for its other child processes.
func TestOrphansAreReaped(t *testing.T) {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0) })
	for _, way := range []string{"brands", "cgroups"} {
		t.Run(way, func(t *testing.T) {
			nets, err := process.OpenWay(way, t.TempDir(), nil)
			if err != nil {
				t.Skip(err)
			}
			defer nets.Close()
			own := exec.Command("sh", "-c", "exit 7")
			if err := own.Start(); err != nil {
				t.Fatal(err)
			}
			for range 3 {
				ex, err := process.Run(context.Background(), &process.Spec{
					Argv: []string{"sh", "-c", `for i in 1 2 3; do (env -i setsid /bin/sleep 0.02 &); done; exit 3`}, Env: []string{"PATH=/usr/bin:/bin"}, Dir: "/", Nets: nets,
				})
				if err != nil || ex.Status != 3 {
					t.Fatalf("status %d, %v; want 3", ex.Status, err)
				}
			}
			leaveOrphan(t)
			for len(deadChildren()) != 1 {
				time.Sleep(10 * time.Millisecond)
			}
			own.Wait()
			if got := own.ProcessState.ExitCode(); got != 7 {
				t.Errorf("another child process ended with %d; want 7", got)
			}
		})
	}
}

// leaveOrphan makes this process the parent of a process of no task, and waits until that has been
// reaped.
func leaveOrphan(t *testing.T) {
	t.Helper()
	out, err := exec.Command("sh", "-c", "sleep 0.1 >/dev/null & echo $!").Output()
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(out)))
	if err != nil {
		t.Fatal(err)
	}
	for unix.Kill(pid, 0) == nil {
		time.Sleep(10 * time.Millisecond)
	}
}

// An agent without tasks of its own, such as a tracker, has no Nets.
func TestOrphansAreReapedWithoutNets(t *testing.T) {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); process.ReapOrphans(ctx) }()
	t.Cleanup(func() {
		cancel()
		<-done
		unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0)
	})
	leaveOrphan(t)
}

// The orphan becomes a child of the agent, as the main processes of other tasks are.
func TestOrphanThatLeftItsCgroupIsKilled(t *testing.T) {
	finishSoon(t)
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0) })
	nets, err := process.OpenWay("cgroups", t.TempDir(), nil)
	if err != nil {
		t.Skip(err)
	}
	defer nets.Close()
	m := marker(0)
	s := shell(t, `setsid /bin/sleep $2 >/dev/null 2>&1 & echo $! >$1/cgroup.procs; while read name </proc/$!/comm && [ $name != sleep ]; do :; done`,
		filepath.Dir(nets.Brood().Cgroup), m)
	s.Nets = nets
	ex := mustRun(t, t.Context(), s)
	for _, pid := range withArgument(t, m) {
		t.Errorf("process %d still runs", pid)
		unix.Kill(pid, unix.SIGKILL)
	}
	if len(ex.Left) != 1 {
		t.Errorf("Run names %q, want the orphan", ex.Left)
	}
}
