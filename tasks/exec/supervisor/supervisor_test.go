//go:build linux

package supervisor_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/supervisor"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestKilledAgentLeavesNothing(t *testing.T) {
	eachWay(t, func(t *testing.T, way func(*exec.Cmd)) {
		elsewhere, temporary := filepath.Join(t.TempDir(), "x"), filepath.Join(t.TempDir(), "y")
		for _, d := range []string{elsewhere, temporary} {
			makeReadOnlyTree(t, d)
		}
		f := start(t, t.TempDir(), func(cmd *exec.Cmd) {
			way(cmd)
			cmd.Env = append(cmd.Env, "ELSEWHERE="+elsewhere, "REMOVE="+temporary)
		})
		cgroup, pid := f.cgroup(), f.supervisor()
		if sid, err := unix.Getsid(pid); err != nil || sid != pid {
			t.Errorf("the supervisor process is in the session %d, %v; want its own", sid, err)
		}
		for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT} {
			kill(pid, sig)
		}
		kill(f.cmd.Process.Pid, syscall.SIGKILL)
		t.Logf("gone after %v", f.await("the processes are gone", func() bool { return len(f.tasks()) == 0 }))
		f.await("the directories are gone", func() bool {
			return len(f.dirs()) == 0 && !exists(elsewhere) && !exists(temporary) && (cgroup == "" || !exists(cgroup))
		})
		f.await("the supervisor process is gone", func() bool { return gone(pid) })
		if text, err := io.ReadAll(f.out); err != nil || len(text) > 0 {
			t.Errorf("the agent wrote %q, %v; want its output to end", text, err)
		}
	})
}

// makeReadOnlyTree makes a directory with another one in it. Neither is writable.
func makeReadOnlyTree(t *testing.T, dir string) {
	t.Helper()
	if err := errors.Join(os.Mkdir(dir, 0o700), os.Mkdir(dir+"/sub", 0o500), os.Chmod(dir, 0o500)); err != nil {
		t.Fatal(err)
	}
}

// gone reports whether a process has ended.
func gone(pid int) bool {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err != nil || strings.Contains(string(b), ") Z ")
}

func TestNextStartRemovesLeftovers(t *testing.T) {
	eachWay(t, func(t *testing.T, way func(*exec.Cmd)) {
		root, elsewhere := t.TempDir(), filepath.Join(t.TempDir(), "x")
		makeReadOnlyTree(t, elsewhere)
		if err := os.WriteFile(root+"/of an older version", nil, 0o600); err != nil {
			t.Fatal(err)
		}
		os.Symlink("/usr", root+"/link")
		f := start(t, root, func(cmd *exec.Cmd) {
			way(cmd)
			cmd.Env = append(cmd.Env, "ELSEWHERE="+elsewhere)
		})
		other := start(t, t.TempDir(), way)
		f.await("what was there is removed", func() bool { return len(f.dirs()) == 1 })
		cgroup := f.cgroup()
		pid := f.supervisor()
		kill(pid, syscall.SIGSTOP) // else it could act before the second signal
		kill(f.cmd.Process.Pid, syscall.SIGKILL)
		kill(pid, syscall.SIGKILL)
		f.cmd.Process.Wait()
		if len(f.tasks()) == 0 || len(f.dirs()) != 1 {
			t.Fatal("nothing is left to remove, so the test proves nothing")
		}

		begin := time.Now()
		s, err := supervisor.Open(supervisor.Config{Root: root, Logger: quiet})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		if pids := f.tasks(); len(pids) > 0 {
			t.Errorf("after the next start, processes of the task still run: %v", pids)
		}
		t.Logf("the next start took %v", time.Since(begin))
		f.await("the directories are gone", func() bool {
			return len(f.dirs()) == 1 && f.dirs()[0] == filepath.Base(s.Dir()) && !exists(elsewhere) && (cgroup == "" || !exists(cgroup))
		})
		if n := len(other.tasks()); n != 4 || len(other.dirs()) != 1 {
			t.Errorf("another agent has %d processes, and %v; want 4 and 1", n, other.dirs())
		}
		if !exists("/usr/bin") {
			t.Error("a symbolic link was followed")
		}
	})
}

func TestCloseLeavesNothing(t *testing.T) {
	eachWay(t, func(t *testing.T, way func(*exec.Cmd)) {
		temporary := t.TempDir()
		f := start(t, t.TempDir(), func(cmd *exec.Cmd) {
			way(cmd)
			cmd.Env = append(cmd.Env, "REMOVE="+temporary)
		})
		pid, cgroup := f.supervisor(), f.cgroup()
		f.stdin.Close()
		text, _ := io.ReadAll(f.out)
		if err := f.cmd.Wait(); err != nil || len(text) > 0 {
			t.Errorf("the agent ended with %v and wrote %q", err, text)
		}
		if len(f.tasks()) > 0 || len(f.dirs()) > 0 || cgroup != "" && exists(cgroup) {
			t.Errorf("processes of the task: %v; directories: %v; cgroup: %s; want none", f.tasks(), f.dirs(), cgroup)
		}
		if !gone(pid) {
			t.Error("the supervisor process still runs")
		}
		if !exists(temporary) {
			t.Error("the supervisor process removed a directory though the agent ended by itself")
		}
	})
}

func TestKilledSupervisorIsReplaced(t *testing.T) {
	var logged bytes.Buffer
	f := start(t, t.TempDir(), func(cmd *exec.Cmd) { cmd.Stderr = &logged })
	first := f.supervisor()
	kill(first, syscall.SIGKILL)
	f.await("another supervisor process runs", func() bool {
		pids := f.supervisors()
		return len(pids) == 1 && pids[0] != first
	})
	if len(f.tasks()) != 4 {
		t.Errorf("processes of the task: %v, want all four", f.tasks())
	}
	f.supervisor()
	kill(f.cmd.Process.Pid, syscall.SIGKILL)
	f.await("all is gone", func() bool { return len(f.tasks()) == 0 && len(f.dirs()) == 0 })
	f.cmd.Wait()
	if n := strings.Count(logged.String(), "[WARN] supervisor: restarting the supervisor process"); n != 1 {
		t.Errorf("the agent logged %q", logged.String())
	}
}

// NFS does not remove a directory with a file that the supervisor process has open. A mounted directory stands
// for it here, and the test unmounts it between the end of that process and the moment when the agent learns of it.
func TestCloseRemovesWhatSupervisorHeld(t *testing.T) {
	suite.Requires(t, suite.Mounts)
	f := start(t, t.TempDir(), nil)
	held := filepath.Join(f.root, f.dirs()[0], "held")
	if err := os.Mkdir(held, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("held", held, "tmpfs", 0, ""); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Unmount(held, unix.MNT_DETACH) }) // after a failure

	// A parent learns of the end of a traced process only after the tracer has waited for it.
	runtime.LockOSThread() // the tracer is a thread
	defer runtime.UnlockOSThread()
	pid := f.supervisor()
	if err := unix.PtraceSeize(pid); err != nil {
		t.Skipf("the supervisor process cannot be traced: %v", err)
	}
	f.stdin.Close()
	f.await("the supervisor process is killed", func() bool {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		return bytes.Contains(stat, []byte(") Z "))
	})
	if left, _ := os.ReadDir(filepath.Dir(held)); len(left) != 1 {
		t.Errorf("when the supervisor process ends, the directory has %v; want only the mounted one", left)
	}
	if err := unix.Unmount(held, 0); err != nil {
		t.Error(err)
	}
	if _, err := unix.Wait4(pid, nil, 0, nil); err != nil {
		t.Error(err)
	}
	text, _ := io.ReadAll(f.out)
	if err := f.cmd.Wait(); err != nil || len(f.dirs()) > 0 {
		t.Errorf("the agent ended with %v, wrote %q, and left %v", err, text, f.dirs())
	}
}

func TestCloseKillsStuckSupervisor(t *testing.T) {
	suite.Long(t)
	t.Parallel()
	f := start(t, t.TempDir(), nil)
	kill(f.supervisor(), syscall.SIGSTOP)
	f.stdin.Close()
	io.Copy(io.Discard, f.out)
	if err := f.cmd.Wait(); err != nil {
		t.Error(err)
	}
	if len(f.tasks()) > 0 || len(f.dirs()) > 0 {
		t.Errorf("processes of the task: %v; directories: %v; want none", f.tasks(), f.dirs())
	}
}

func TestAgentFilesAreNotInherited(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "secret")
	file, err := os.Create(secret)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	eachWay(t, func(t *testing.T, way func(*exec.Cmd)) {
		f := start(t, t.TempDir(), func(cmd *exec.Cmd) {
			way(cmd)
			cmd.ExtraFiles = []*os.File{file, file, file}
		})
		for name, pids := range map[string][]int{"the supervisor process": {f.supervisor()}, "a task": f.tasks()} {
			for _, pid := range pids {
				files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
				if len(files) < 3 {
					t.Errorf("%s: the open files of process %d cannot be listed", name, pid)
				}
				for _, path := range files {
					to, _ := os.Readlink(path)
					n, _ := strconv.Atoi(filepath.Base(path))
					switch {
					case to == secret:
						t.Errorf("%s has inherited a file that the agent was started with", name)
					case name == "a task":
					case n < 3 && to != "/dev/null":
						t.Errorf("%s: standard file %d is %s", name, n, to)
					case n >= 3 && (strings.HasPrefix(to, "socket:") || strings.HasPrefix(to, "/") && !strings.HasPrefix(to, "/sys/") && !strings.Contains(to, ".groups-")):
						t.Errorf("%s has %s open", name, to)
					}
				}
			}
		}
		if env, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", f.supervisor())); err != nil || bytes.Contains(env, []byte("PATH")) {
			t.Errorf("its environment is %q, %v", env, err)
		}
	})
}

// The task of the outer agent is another agent. When the outer agent ends, it kills the inner agent.
// But it cannot find the tasks of the inner agent, which have other marks and brands. The supervisor
// process of the inner agent must kill them.
func TestKilledAgentInsideTaskLeavesNothing(t *testing.T) {
	suite.Requires(t, suite.Mounts)
	inner := t.TempDir()
	f := start(t, t.TempDir(), func(cmd *exec.Cmd) {
		withoutCgroups(cmd)
		cmd.Env = append(cmd.Env, "INNER_ROOT="+inner)
	})
	// Once it ignores signals, the inner supervisor process has removed its brand.
	f.await("the inner agent", func() bool { return len(helpersOf(f.cmd.Process.Pid, "__agent")) == 1 })
	f.supervisorOf(helpersOf(f.cmd.Process.Pid, "__agent")[0])
	f.stdin.Close()
	if err := f.cmd.Wait(); err != nil {
		t.Error(err)
	}
	f.root = inner
	f.await("the inner task is gone", func() bool { return len(f.tasks()) == 0 && len(f.dirs()) == 0 })
}

func TestMarkCanBeReplaced(t *testing.T) {
	for _, c := range []struct {
		name string
		mark func(string) string
		want func(string) string
	}{
		{"tasks", nil, workdir.Mark},
		{"others", func(dir string) string { return "X=" + dir + "/" }, func(dir string) string { return "X=" + dir + "/" }},
	} {
		s, err := supervisor.Open(supervisor.Config{Root: t.TempDir(), Mark: c.mark, Logger: quiet})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		record, err := os.ReadFile(filepath.Join(s.Dir(), ".brood"))
		var b process.Brood
		if err == nil {
			err = json.Unmarshal(record, &b)
		}
		if want := c.want(s.Dir()); err != nil || b.Mark != want || s.Nets().Brood().Mark != want {
			t.Errorf("%s: the mark is %q, on disk %q, %v, want %q", c.name, s.Nets().Brood().Mark, b.Mark, err, want)
		}
	}
}

// A user may copy the state directory of a running agent, and start another agent with the copy.
func TestCopiedRecordKillsNothing(t *testing.T) {
	f := start(t, t.TempDir(), nil)
	dir, root := f.dirs()[0], t.TempDir()
	record, err := os.ReadFile(filepath.Join(f.root, dir, ".brood"))
	if err == nil {
		err = os.Mkdir(filepath.Join(root, dir), 0o700)
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(root, dir, ".brood"), record, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	s, err := supervisor.Open(supervisor.Config{Root: root, Logger: quiet})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if n := len(f.tasks()); n != 4 {
		t.Errorf("%d of 4 processes of the original agent's task still run", n)
	}
}
