package process

import (
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// markOf returns a mark that no other test has, in this process or in another one that runs
// the same test.
func markOf(t *testing.T) string { return "MARK=" + t.Name() + "-" + strconv.Itoa(os.Getpid()) + "-" }

// state returns the letter that /proc shows for the state of a process.
func state(pid int) string { return statOf(pid)[statState] }

// kill kills a child process and waits until it is a zombie.
func kill(t *testing.T, pid int) {
	t.Helper()
	if err := unix.Kill(pid, unix.SIGKILL); err != nil {
		t.Fatal(err)
	}
	waitExit(pid)
}

// If one process was killed before the others are suspended, these could start new ones.
func TestKillSuspendsAllProcessesFirst(t *testing.T) {
	var pids []int
	for range 3 {
		pids = append(pids, startSleep(t, markOf(t)))
	}
	f := newFilter([]string{markOf(t)}, brand{})
	searches := 0
	caught := f.suspend(func(*filter) []int { // each search finds one more
		searches++
		if searches == 4 {
			return []int{1 << 30} // it has ended, and may have had a child
		}
		return append([]int{os.Getpid()}, pids[:min(searches, len(pids))]...)
	})
	if len(caught) != 3 || searches != 5 {
		t.Errorf("%d processes were caught by %d searches; want 3, and a 5th search that finds no more", len(caught), searches)
	}
	for _, pid := range pids {
		for end := time.Now().Add(10 * time.Second); state(pid) != "T"; time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("process %d is in state %q, want T", pid, state(pid))
			}
		}
	}
	f.kill(func(*filter) []int { return pids })
	for _, pid := range pids {
		if state(pid) != "Z" {
			t.Errorf("process %d is in state %q, want Z", pid, state(pid))
		}
	}
}

// A daemon forks and exits. If it is found dead, the same search may have missed its child.
func TestKillFindsChildOfDeadProcess(t *testing.T) {
	dead, child := startSleep(t, markOf(t)), startSleep(t, markOf(t))
	kill(t, dead)
	searches := 0
	newFilter([]string{markOf(t)}, brand{}).kill(func(*filter) []int {
		if searches++; searches == 1 {
			return []int{dead}
		}
		return []int{dead, child}
	})
	if state(child) != "Z" {
		t.Errorf("the child is in state %q after %d searches, want Z", state(child), searches)
	}
	if searches > 6 {
		t.Errorf("there were %d searches, want an end though nothing reaps the dead process", searches)
	}
}

// Kernels before 5.3 have no pidfd.
func TestDeadWithoutPidfd(t *testing.T) {
	cmd := exec.Command("/bin/sleep", "300")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p := &os.Process{Pid: cmd.Process.Pid}
	if dead(p) {
		t.Error("a running process counts as dead")
	}
	kill(t, p.Pid)
	if !dead(p) {
		t.Errorf("a killed process in state %q does not count as dead", state(p.Pid))
	}
	cmd.Wait()
	if !dead(p) {
		t.Error("a reaped process does not count as dead")
	}
}

// A task may have more processes than the agent may have files. Then other tasks end too.
func TestKillWorksWithoutFreeFiles(t *testing.T) {
	b, err := openBrand(t.TempDir(), nil)
	if err != nil {
		t.Skip(err)
	}
	one := b.of(1)
	var pids []int
	for range 3 {
		pid := startSleep(t)
		one.set(pid)
		pids = append(pids, pid)
	}
	var before unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &before); err != nil {
		t.Fatal(err)
	}
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 3, Max: before.Max}); err != nil {
		t.Fatal(err)
	}
	f, err := os.Open(os.DevNull)
	newFilter(nil, one).kill(findAll)
	if e := unix.Setrlimit(unix.RLIMIT_NOFILE, &before); e != nil {
		t.Fatal(e)
	}
	if err == nil {
		f.Close()
		t.Fatal("a file could be opened all the same")
	}
	for _, pid := range pids {
		if s := state(pid); s != "Z" {
			t.Errorf("a process is in state %q, want Z", s)
		}
	}
}
