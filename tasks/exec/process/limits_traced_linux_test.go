package process

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

var tracedAttr = &syscall.ProcAttr{Env: []string{}, Files: []uintptr{0, 1, 2}, Sys: &syscall.SysProcAttr{Setpgid: true}}

func TestKilledTracedProgramIsReaped(t *testing.T) {
	for name, prepare := range map[string]func(pid int) error{
		"before its limits": func(pid int) error {
			unix.Kill(pid, unix.SIGKILL)
			return (&Limits{OpenFiles: 10}).apply(pid, brand{})
		},
		"after its limits": func(pid int) error {
			err := (&Limits{OpenFiles: 10}).apply(pid, brand{})
			unix.Kill(pid, unix.SIGKILL)
			waitExit(pid)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			pid, err := startTraced("/bin/sleep", []string{"sleep", "300"}, tracedAttr, prepare)
			if err != nil {
				t.Fatalf("startTraced = %v", err)
			}
			waitExit(pid)
			var ws syscall.WaitStatus
			if _, err := syscall.Wait4(pid, &ws, 0, nil); err != nil || !ws.Signaled() || ws.Signal() != syscall.SIGKILL {
				t.Errorf("it ended with %v, %v; want SIGKILL", ws, err)
			}
		})
	}
}

func TestProgramWithoutItsLimitsIsKilled(t *testing.T) {
	cause := os.NewSyscallError("prlimit", syscall.EPERM)
	at := 0
	_, err := startTraced("/bin/sleep", []string{"sleep", "300"}, tracedAttr, func(pid int) error {
		at = pid
		return cause
	})
	if !errors.Is(err, syscall.EPERM) {
		t.Errorf("startTraced = %v, want EPERM", err)
	}
	if at == 0 || unix.Kill(at, 0) != unix.ESRCH {
		t.Errorf("process %d still exists, or never did", at)
	}
	if _, err := syscall.Wait4(at, nil, syscall.WNOHANG, nil); err != syscall.ECHILD {
		t.Errorf("Wait4 = %v, want ECHILD: the process must be reaped", err)
	}
}

// The test runs itself again in a new process, which starts a traced program. The new process is
// killed before it has set the limits of the program.
func TestTracedProgramDiesWithTracer(t *testing.T) {
	if os.Getenv("SCAGENT_TEST_TRACER") != "" {
		startTraced("/bin/sleep", []string{"sleep", "300"}, tracedAttr, func(pid int) error {
			os.Stdout.WriteString("x")
			select {}
		})
		return
	}
	cmd := exec.Command("/proc/self/exe", "-test.run", "^"+t.Name()+"$")
	cmd.Env = []string{"SCAGENT_TEST_TRACER=1"}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	cmd.Process.Kill()
	// The program has the pipe open too, so the pipe ends after both processes.
	if n, err := out.Read(make([]byte, 1)); n != 0 || err == nil {
		t.Errorf("Read = %d, %v, want the end", n, err)
	}
}
