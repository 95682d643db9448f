//go:build unix

package process_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

func TestExitStatusAndSignal(t *testing.T) {
	for line, want := range map[string]process.Exit{
		"exit 0":        {},
		"exit 7":        {Status: 7},
		"exit 126":      {Status: 126},
		"exit 127":      {Status: 127},
		"exit 255":      {Status: 255},
		"exit 256":      {}, // a status has eight bits
		"kill -KILL $$": {Signal: "SIGKILL"},
		"kill -SEGV $$": {Signal: "SIGSEGV"},
		"kill -PIPE $$": {Signal: "SIGPIPE"},
		"kill -TERM $$": {Signal: "SIGTERM"},
	} {
		t.Run(line, func(t *testing.T) {
			ex := mustRun(t, t.Context(), shell(t, line))
			if ex.Status != want.Status || ex.Signal != want.Signal || ex.Stopped != 0 {
				t.Errorf("Run = %+v, want status %d, signal %q", ex, want.Status, want.Signal)
			}
			if ex.Started.IsZero() || ex.Finished.Before(ex.Started) {
				t.Errorf("started %v, finished %v", ex.Started, ex.Finished)
			}
		})
	}
}

// Real-time signals have a number in place of a name.
func TestEverySignalHasName(t *testing.T) {
	heard := make(chan os.Signal, 1) // else child processes inherit that these are ignored, for example under nohup
	signal.Notify(heard, syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT)
	defer signal.Stop(heard)
	for n := syscall.Signal(1); n <= 64; n++ {
		switch n {
		case syscall.SIGCHLD, syscall.SIGCONT, syscall.SIGSTOP, syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU, syscall.SIGURG, syscall.SIGWINCH:
			continue // these do not end a process
		case 32, 33:
			continue // used by the C library
		}
		if runtime.GOOS != "linux" && n > 31 {
			break
		}
		want := unix.SignalName(n)
		if want == "" {
			want = fmt.Sprintf("signal %d", int(n))
		}
		ex := mustRun(t, t.Context(), shell(t, fmt.Sprintf("ulimit -c 0; kill -%d $$; exit 9", int(n))))
		if ex.Signal != want || ex.Status != 0 || ex.Stopped != 0 {
			t.Errorf("kill -%d: Run = %+v, want signal %q", int(n), ex, want)
		}
	}
}

func TestStartErrorCodes(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string, mode os.FileMode) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
		return path
	}
	bin := filepath.Join(dir, "bin")
	if err := os.Mkdir(bin, 0o755); err != nil {
		t.Fatal(err)
	}
	write("bin/plain", "#!/bin/sh\n", 0o644)
	write("plain", "#!/bin/sh\n", 0o644)
	write("noformat", "\x00\x01\x02\x03", 0o755)
	write("nointerpreter", "#!/no/such/interpreter\n", 0o755)
	long := strings.Repeat("x", 100<<10)
	var many []string
	for range 100 {
		many = append(many, long)
	}
	for _, c := range []struct {
		name string
		argv []string
		dir  string
		want tasks.Code
		text string
	}{
		{"no such program", []string{"no-such-program"}, dir, tasks.NotFound, "no-such-program: no such program"},
		{"no such path", []string{"./none"}, dir, tasks.NotFound, "./none: no such program"},
		{"below a file", []string{"./plain/x"}, dir, tasks.NotFound, "no such program"},
		{"only in the agent's PATH", []string{"true"}, dir, tasks.NotFound, "true: no such program"},
		{"not executable", []string{"./plain"}, dir, tasks.NotExecutable, "plain isn't executable; hint: make it executable with: chmod +x "},
		{"not executable in PATH", []string{"plain"}, dir, tasks.NotExecutable, "plain isn't executable; hint: check its permissions"},
		{"directory", []string{"./bin"}, dir, tasks.NotExecutable, "is a directory"},
		{"format", []string{"./noformat"}, dir, tasks.NotExecutable, "#! line"},
		{"interpreter", []string{"./nointerpreter"}, dir, tasks.NotExecutable, "interpreter"},
		{"too long", append([]string{"/bin/sh"}, many...), dir, tasks.NotExecutable, "too long"},
		{"no directory", []string{"/bin/sh"}, dir + "/none", tasks.BadInput, "none doesn't exist"},
		{"nothing", nil, dir, tasks.BadInput, "no program"},
	} {
		t.Run(c.name, func(t *testing.T) {
			out, in := awaiting(""), io.NopCloser(strings.NewReader("unread"))
			_, err := process.Run(t.Context(), &process.Spec{Argv: c.argv, Env: []string{"PATH=" + bin}, Dir: c.dir, Stdout: out, Stdin: in})
			var start *process.Error
			if !errors.As(err, &start) {
				t.Fatalf("Run(%.60q) = %v, want a StartError", c.argv, err)
			}
			status := map[tasks.Code]int{tasks.NotFound: 127, tasks.NotExecutable: 126}[c.want]
			if start.Code != c.want || start.Status() != status || !strings.Contains(start.Text, c.text) {
				t.Errorf("Run = %v (%d) %q, want %v (%d) and %q", start.Code, start.Status(), start.Text, c.want, status, c.text)
			}
		})
	}
}

func TestProgramIsLookedUpInTaskPath(t *testing.T) {
	dir := t.TempDir()
	if err := os.MkdirAll(dir+"/sub", 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dir+"/sub/tool", []byte("#!/bin/sh\necho ran\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ prog, path string }{
		{"tool", "/nowhere:" + dir + "/sub"},
		{"tool", "sub"},    // relative to Dir
		{"sub/tool", ""},   // no lookup
		{"./sub/tool", ""}, // no lookup
	} {
		var out bytes.Buffer
		ex, err := process.Run(t.Context(), &process.Spec{Argv: []string{c.prog}, Env: []string{"PATH=" + c.path}, Dir: dir, Stdout: &out})
		if err != nil || ex.Status != 0 || out.String() != "ran\n" {
			t.Errorf("Run %s with PATH=%s: %+v, %v, %q", c.prog, c.path, ex, err, out.String())
		}
	}
}

func TestEnvironmentIsNotInherited(t *testing.T) {
	t.Setenv("CANARY", "agent's secret")
	for _, env := range [][]string{nil, {"A=1"}} {
		var out bytes.Buffer
		mustRun(t, t.Context(), &process.Spec{Argv: []string{"/usr/bin/env"}, Env: env, Stdout: &out})
		want := ""
		if env != nil {
			want = "A=1\n"
		}
		if out.String() != want {
			t.Errorf("env with %q printed %q", env, out.String())
		}
	}
}

func TestUsageIsMeasured(t *testing.T) {
	size := int64(200e6) // more than this program has: see Exit.MaxRSS
	var own syscall.Rusage
	if runtime.GOOS == "linux" && syscall.Getrusage(syscall.RUSAGE_SELF, &own) == nil { // elsewhere the unit differs
		size += 2 * int64(own.Maxrss) << 10
	}
	ex := mustRun(t, t.Context(), shell(t, fmt.Sprintf("dd if=/dev/zero of=/dev/null bs=%d count=1 2>/dev/null", size)))
	if ex.MaxRSS < size || ex.MaxRSS > 2*size || ex.User+ex.System <= 0 || ex.User+ex.System > ex.Finished.Sub(ex.Started)*8 {
		t.Errorf("max RSS %d, user %v, system %v", ex.MaxRSS, ex.User, ex.System)
	}
}

func TestRunWaitsForProgramOpenForWriting(t *testing.T) {
	path := filepath.Join(t.TempDir(), "x")
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o755)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteString("#!/bin/sh\nexit 7\n"); err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(10*time.Millisecond, func() { f.Close() })
	s := shell(t, "")
	s.Argv = []string{path}
	if ex := mustRun(t, t.Context(), s); ex.Status != 7 {
		t.Errorf("Run = %+v, want status 7", ex)
	}
}

// The test runs in its own process, since its memory would count in the other tests.
func TestMaxRSSExcludesAgentMemory(t *testing.T) {
	const inner = "SCAGENT_TEST_BALLAST"
	if os.Getenv(inner) == "" {
		cmd := exec.Command(os.Args[0], "-test.run=^TestMaxRSSExcludesAgentMemory$")
		cmd.Env = append(os.Environ(), inner+"=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}
	ballast := bytes.Repeat([]byte{1}, 100<<20) // the kernel counts it, since the new process has it until exec
	ex := mustRun(t, t.Context(), shell(t, "sleep 0.2"))
	if ex.MaxRSS <= 0 || ex.MaxRSS >= int64(len(ballast)) {
		t.Errorf("max RSS of a small program = %d; this process has more than %d", ex.MaxRSS, len(ballast))
	}
	runtime.KeepAlive(ballast)
}

func TestEndedContextStartsNothing(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(&tasks.StopError{Reason: tasks.StopTimeout})
	closed := make(chan struct{})
	close(closed)
	mark := filepath.Join(t.TempDir(), "ran")
	s := shell(t, "touch "+mark)
	if ex := mustRun(t, ctx, s); !ex.NotStarted || ex.Stopped != tasks.StopTimeout {
		t.Errorf("Run with an ended context = %+v", ex)
	}
	s.Kill = closed
	if ex := mustRun(t, t.Context(), s); !ex.NotStarted || ex.Stopped != tasks.StopKill {
		t.Errorf("Run with Kill closed = %+v", ex)
	}
	if _, err := os.Stat(mark); err == nil {
		t.Error("the program ran")
	}
}
