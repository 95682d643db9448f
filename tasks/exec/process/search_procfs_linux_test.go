package process

import (
	"os/exec"
	"slices"
	"testing"
	"time"
)

// startSleep starts a process with an environment, and kills it at the end of the test.
func startSleep(t *testing.T, env ...string) int {
	t.Helper()
	cmd := exec.Command("/bin/sleep", "300")
	cmd.Env = append([]string{}, env...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	return cmd.Process.Pid
}

// The test looks as soon as the new program is sure to run, a moment before the kernel shows
// its environment. The moment is short, so there are many tries; without the wait in environOf
// some of them fail.
func TestMarksAreFoundDuringExec(t *testing.T) {
	mark := markOf(t)
	f := newFilter([]string{mark}, brand{})
	for range 300 {
		cmd := exec.Command("/bin/sleep", "300")
		cmd.Env = []string{mark}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		found := f.matches(newSubject(cmd.Process.Pid))
		cmd.Process.Kill()
		cmd.Wait()
		if !found {
			t.Fatal("a process during its exec does not match its mark")
		}
	}
}

func TestMissingEnvironmentIsNotAwaited(t *testing.T) {
	empty, zombie := startSleep(t), startSleep(t)
	kill(t, zombie)
	var took []time.Duration
	for range 5 {
		begin := time.Now()
		for _, pid := range []int{empty, zombie, 2} { // 2: a kernel thread, or some process
			if env := environOf(pid); pid != 2 && env != nil {
				t.Errorf("environment of %d: %q, want none", pid, env)
			}
		}
		took = append(took, time.Since(begin))
	}
	if least := slices.Min(took); least >= execPatience {
		t.Errorf("took %v, want less than %v", least, execPatience)
	}
}
