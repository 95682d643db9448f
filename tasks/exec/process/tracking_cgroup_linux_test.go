package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestFindCgroup(t *testing.T) {
	const (
		unified = "30 24 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n"
		hybrid  = "31 24 0:27 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n40 24 0:28 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n"
		part    = "30 24 0:26 /system.slice/a.service /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n"
	)
	for _, c := range []struct{ name, self, mounts, want string }{
		{"unified", "0::/user.slice/x\n", unified, "/sys/fs/cgroup/user.slice/x"},
		{"root", "0::/\n", unified, "/sys/fs/cgroup"},
		{"hybrid", "4:cpu:/y\n0::/z\n", hybrid, "/sys/fs/cgroup/unified/z"},
		{"part is mounted", "0::/system.slice/a.service/w\n", part, "/sys/fs/cgroup/w"},
		{"another part is mounted", "0::/user.slice\n", part, ""},
		{"version 1 only", "4:cpu:/y\n", hybrid, ""},
		{"not mounted", "0::/x\n", "", ""},
		{"nonsense", "::::\n0:", " - cgroup2 \n", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := findCgroup(c.self, c.mounts)
			if got != c.want || (err == nil) != (c.want != "") {
				t.Errorf("findCgroup = %q, %v, want %q", got, err, c.want)
			}
		})
	}
}

// A task that ends while Close removes its cgroup may remove it first.
func TestRemovingMissingCgroupSucceeds(t *testing.T) {
	if err := removeCgroup(t.TempDir() + "/gone"); err != nil {
		t.Error(err)
	}
}

func TestCgroupsOfDeadAgentAreRemoved(t *testing.T) {
	dead, err := openCgroups()
	if err != nil {
		t.Skip(err)
	}
	ended := make(chan Exit)
	pids := make(chan string, 1)
	go func() {
		ex, err := Run(context.Background(), &Spec{Argv: []string{"/bin/sh", "-c", "echo up; exec sleep 300"}, Env: []string{"PATH=" + os.Getenv("PATH")},
			Stdout: tell(pids), Nets: &Nets{cgroups: dead}})
		if err != nil {
			t.Error(err)
		}
		ended <- ex
	}()
	<-pids

	living, err := openCgroups()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(dead.dir); err != nil {
		t.Errorf("the cgroups of a living agent after the start of another: %v", err)
	}
	living.close()

	dead.lock.Close() // as if the agent had died
	next, err := openCgroups()
	if err != nil {
		t.Fatal(err)
	}
	defer next.close()
	if ex := <-ended; ex.Signal != "SIGKILL" || ex.Stopped != 0 {
		t.Errorf("the dead agent's process: %+v, want SIGKILL", ex)
	}
	// An agent of another test on this machine may be about to remove them.
	for end := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
		_, err := os.Stat(dead.dir)
		if errors.Is(err, os.ErrNotExist) {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("the cgroups of a dead agent a minute after the start of another: %v, want none", err)
		}
	}
}

// When an agent dies, the pipe to its supervisor process may be closed long before the lock.
func TestBroodKillWaitsForDyingAgent(t *testing.T) {
	c, err := openCgroups()
	if err != nil {
		t.Skip(err)
	}
	g := c.acquire()
	cmd := exec.Command("/bin/sleep", "300")
	cmd.Env, cmd.SysProcAttr = []string{}, &syscall.SysProcAttr{}
	g.use(cmd.SysProcAttr)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { cmd.Process.Kill(); cmd.Wait() }()
	g.closeFiles()
	time.AfterFunc(1500*time.Millisecond, func() { c.lock.Close() })
	b := Brood{Dir: t.TempDir(), Cgroup: c.dir}
	b.Kill()
	if s := state(cmd.Process.Pid); s != "Z" {
		t.Errorf("a process is in state %q, want Z", s)
	}
	if _, err := os.Stat(c.dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the cgroup after Kill: %v, want none", err)
		c.close()
	}
}

// Each agent that starts looks for the cgroups of dead agents, and may find the directory that
// another one has just made.
func TestAgentsStartingTogetherGetCgroups(t *testing.T) {
	if first, err := openCgroups(); err != nil {
		t.Skip(err)
	} else {
		first.close()
	}
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for range 20 {
				c, err := openCgroups()
				if err != nil {
					t.Error(err)
					return
				}
				if err := c.close(); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
}

// A directory stands for the file system of cgroups, because few machines let a test control memory.
func TestMemoryOfTasksIsControlled(t *testing.T) {
	self := fmt.Sprintln(os.Getpid())
	for _, c := range []struct {
		name, controllers, procs string
		delegated, want          bool
	}{
		{"a delegated cgroup", "cpu memory pids\n", self, true, true},
		{"without the controller", "cpu pids\n", self, true, false},
		{"with another process", "memory\n", self + "1\n", true, false},
		{"not delegated", "memory\n", self, false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			base := t.TempDir()
			tasks := base + "/scagent.1"
			read := func(file string) string { b, _ := os.ReadFile(file); return string(b) }
			// The kernel controls nothing below a cgroup with processes. So this file cannot be written
			// before the agent's cgroup exists.
			err := errors.Join(os.Mkdir(tasks, 0o755), os.Symlink("agent/enabled", base+"/cgroup.subtree_control"),
				os.WriteFile(base+"/cgroup.controllers", []byte(c.controllers), 0o644), os.WriteFile(base+"/cgroup.procs", []byte(c.procs), 0o644))
			if err != nil {
				t.Fatal(err)
			}
			if c.delegated {
				if err := unix.Setxattr(base, "user.delegate", []byte("1"), 0); err != nil {
					t.Skip(err)
				}
			}
			if err := controlMemory(base, tasks); (err == nil) != c.want {
				t.Errorf("controlMemory = %v; want control: %t", err, c.want)
			}
			want := [3]string{}
			if c.want {
				want = [3]string{"+memory", strings.TrimSpace(self), "+memory"}
			}
			if got := [3]string{read(base + "/cgroup.subtree_control"), read(base + "/agent/cgroup.procs"), read(tasks + "/cgroup.subtree_control")}; got != want {
				t.Errorf("controllers of the agent's cgroup, processes that moved, and controllers of the tasks: %q, want %q", got, want)
			}
		})
	}
}

type tell chan string

func (c tell) Write(b []byte) (int, error) {
	select {
	case c <- strings.TrimSpace(string(b)):
	default:
	}
	return len(b), nil
}

func TestRunContinuesWithoutRemovedCgroup(t *testing.T) {
	pool, err := openCgroups()
	if err != nil {
		t.Skip(err)
	}
	defer pool.close()
	g := pool.acquire()
	pool.release(g)
	if err := os.Remove(g.path); err != nil {
		t.Fatal(err)
	}
	ex, err := Run(t.Context(), &Spec{Argv: []string{"/bin/sh", "-c", "exit 3"}, Nets: &Nets{cgroups: pool}})
	if err != nil || ex.Status != 3 {
		t.Errorf("Run = %+v, %v", ex, err)
	}
	if again := pool.acquire(); again == nil || again == g {
		t.Errorf("the next cgroup is %+v, want a new one", again)
	}
}

func TestKilledCgroupIsNotReused(t *testing.T) {
	pool, err := openCgroups()
	if err != nil {
		t.Skip(err)
	}
	defer pool.close()
	g := pool.acquire()
	pool.release(g)
	again := pool.acquire()
	if again != g {
		t.Error("an empty cgroup is not used again")
	}
	again.kill()
	pool.release(again)
	if _, err := os.Stat(g.path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a killed cgroup after its release: %v, want none", err)
	}
	if pool.acquire() == g {
		t.Error("a killed cgroup is used again")
	}
}
