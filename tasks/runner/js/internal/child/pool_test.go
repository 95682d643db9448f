//go:build linux

package child

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestCallReturnsValueAndOutput(t *testing.T) {
	p := newWorkers(t)
	out := p.Call(t.Context(), &execution.Attempt{}, &Script{Source: "echo", Args: []json.RawMessage{[]byte(`"a"`), []byte("{}")}, Seed: [2]uint64{5, 1 << 63}})
	if string(out.Value) != `[5,9223372036854775808,["a",{}]]` || out.Encoding != tasks.JSON {
		t.Errorf("echo = %+v", out)
	}
	var stdout, stderr bytes.Buffer
	out = p.Call(t.Context(), &execution.Attempt{Stdout: &stdout, Stderr: &stderr}, &Script{Source: "print"})
	if out.Code != tasks.OK || stdout.String() != strings.Repeat("o", 100_000) || stderr.String() != strings.Repeat("e", 70_000) {
		t.Errorf("print = %+v with %d and %d bytes of output", out, stdout.Len(), stderr.Len())
	}
	out = p.Call(t.Context(), &execution.Attempt{}, &Script{Source: "nothing useful"})
	if out.Code != tasks.Failed || out.Text != strings.Repeat("é", children.MaxTextBytes/2) {
		t.Errorf("a long line came as %v, %d bytes", out.Code, len(out.Text))
	}
	out = p.Call(t.Context(), &execution.Attempt{}, &Script{Source: strings.Repeat("x", maxFrameBytes)})
	if out.Code != tasks.BadInput || !strings.HasPrefix(out.Text, "the script and its arguments are too large: 15728") || !strings.HasSuffix(out.Text, " bytes, and the limit is 1572864; hint: pass the data in files") {
		t.Errorf("too large a call = %v %q", out.Code, out.Text)
	}
}

func TestNewWithoutHelper(t *testing.T) {
	if _, err := New(Config{Helper: "none"}); !errors.Is(err, helper.ErrUnavailable) {
		t.Errorf("New = %v, want ErrUnavailable", err)
	}
}

func TestPoolStartsNothingBeforeFirstCall(t *testing.T) {
	p := newWorkers(t)
	if n := len(offspring(t)); n != 0 {
		t.Fatalf("a new pool has %d children", n)
	}
	value(t, p, "echo")
	await(t, "a child that works and one that waits", func() bool { return len(offspring(t)) == 2 })
}

func TestChildIsReused(t *testing.T) {
	p := newWorkers(t)
	first := value(t, p, "pid")
	for range 100 {
		if pid := value(t, p, "pid"); pid != first {
			t.Fatalf("calls one after the other went to %s and %s", first, pid)
		}
	}
}

func TestChildThatHoldsMemoryIsReplaced(t *testing.T) {
	p := newWorkers(t)
	pid := value(t, p, "hold")
	if next := value(t, p, "pid"); next == pid {
		t.Error("a child that holds more than maxHeld was called again")
	}
	await(t, "that child is gone", func() bool { return isGone(atoi(t, pid)) })
}

func TestChildKilledFromOutside(t *testing.T) {
	p := newWorkers(t)
	out := p.Call(t.Context(), &execution.Attempt{Stdout: onLine(func(pid string) { syscall.Kill(atoi(t, pid), syscall.SIGKILL) })}, &Script{Source: "for ever"})
	if out.Code != tasks.Signalled || out.Signal != "SIGKILL" || out.Text != "the script's process was killed by SIGKILL" {
		t.Errorf("killed from outside: %+v", out)
	}
	value(t, p, "echo")
}

// onLine is called with each line that is written.
type onLine func(string)

func (f onLine) Write(b []byte) (int, error) {
	for l := range strings.Lines(string(b)) {
		f(strings.TrimSpace(l))
	}
	return len(b), nil
}

func atoi(t testing.TB, s string) int {
	n, err := strconv.Atoi(s)
	if err != nil {
		t.Error(err)
	}
	return n
}

// offspring returns the running child processes of this process.
func offspring(t testing.TB) (pids []int) {
	t.Helper()
	out, err := os.ReadDir("/proc")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range out {
		b, err := os.ReadFile("/proc/" + e.Name() + "/stat")
		if err != nil {
			continue
		}
		f := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
		if pid, err := strconv.Atoi(e.Name()); err == nil && f[1] == strconv.Itoa(os.Getpid()) && f[0] != "Z" {
			pids = append(pids, pid)
		}
	}
	return pids
}

func TestOutcomeOfStoppedScript(t *testing.T) {
	const never = time.Hour // the child is not killed for a late answer
	for _, c := range []struct {
		name, source string
		reason       tasks.StopReason
		closeKill    bool
		code         tasks.Code
		text         string
		survives     bool
		answer       time.Duration
	}{
		{"interrupted", "until interrupted", tasks.StopTimeout, false, tasks.Timeout, "timed out after 1s", true, never},
		{"timeout", "for ever", tasks.StopTimeout, false, tasks.Timeout, "timed out after 1s", false, answerTimeout},
		{"cancel", "for ever", tasks.StopCancel, false, tasks.Cancelled, "stopped: cancel", false, answerTimeout},
		{"kill", "for ever", tasks.StopKill, false, tasks.Cancelled, "stopped: kill", false, never},
		{"kill alone", "for ever", 0, true, tasks.Cancelled, "stopped: kill", false, never},
		{"cancel, then kill", "for ever", tasks.StopCancel, true, tasks.Cancelled, "stopped: cancel", false, never},
	} {
		t.Run(c.name, func(t *testing.T) {
			defer func(old time.Duration) { answerTimeout = old }(answerTimeout)
			answerTimeout = c.answer
			p := newWorkers(t)
			before := value(t, p, "pid")
			ctx, stop := context.WithCancelCause(t.Context())
			kill := make(chan struct{})
			var stopped time.Time
			out := p.Call(ctx, &execution.Attempt{Kill: kill, Stdout: onLine(func(string) {
				stopped = time.Now()
				if c.reason != 0 {
					stop(&tasks.StopError{Reason: c.reason, After: time.Second})
				}
				if c.closeKill {
					close(kill)
				}
			})}, &Script{Source: c.source})
			took := time.Since(stopped)
			if out.Code != c.code || out.Text != c.text || took > patience {
				t.Errorf("%v %q after %v, want %v %q within %v", out.Code, out.Text, took, c.code, c.text, patience)
			}
			if after := value(t, p, "pid"); (after == before) != c.survives {
				t.Errorf("the child was %s, and then it is %s", before, after)
			}
		})
	}
}

// blocked is a writer whose Write blocks.
type blocked struct {
	wait  chan struct{} // closed when something is written
	once  sync.Once
	until chan struct{} // closed by the test, which ends the blocked calls of Write
	first string
	n     atomic.Int64 // bytes written
}

func newBlocked() *blocked { return &blocked{wait: make(chan struct{}), until: make(chan struct{})} }

func (b *blocked) Write(p []byte) (int, error) {
	b.once.Do(func() {
		b.first, _, _ = strings.Cut(string(p), "\n")
		close(b.wait)
	})
	<-b.until
	b.n.Add(int64(len(p)))
	return len(p), nil
}

func TestSlowReaderBlocksOnlyItsScript(t *testing.T) {
	p := newWorkers(t)
	w := newBlocked()
	ctx, cancel := context.WithCancel(t.Context())
	var out tasks.Outcome
	var wg sync.WaitGroup
	wg.Go(func() { out = p.Call(ctx, &execution.Attempt{Stdout: w}, &Script{Source: "print for ever"}) })
	<-w.wait
	pid := atoi(t, w.first)
	await(t, "the child waits for its pipe", func() bool { return sleeps(t, pid) })
	for range 10 {
		value(t, p, "echo")
	}
	cancel()
	await(t, "the child is gone, although its reader still blocks", func() bool { return isGone(pid) })
	close(w.until)
	wg.Wait()
	if out.Code != tasks.Cancelled {
		t.Errorf("%+v", out)
	}
	// The output fits into a pipe and a buffer.
	if n := w.n.Load(); n > 64<<10+2*maxOutputBytes {
		t.Errorf("%d bytes were written to a blocked reader", n)
	}
}

// sleeps reports whether no thread of a process runs.
func sleeps(t *testing.T, pid int) bool {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range threads {
		b, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/stat", pid, e.Name()))
		if err != nil || !strings.HasPrefix(string(b[bytes.LastIndexByte(b, ')'):]), ") S") {
			return false
		}
	}
	return true
}

func TestWriterPanicKillsChild(t *testing.T) {
	p := newWorkers(t)
	before := value(t, p, "pid")
	func() {
		defer func() {
			if recover() == nil {
				t.Error("the panic did not come through")
			}
		}()
		p.Call(t.Context(), &execution.Attempt{Stdout: onLine(func(string) { panic("disco") })}, &Script{Source: "for ever"})
	}()
	if after := value(t, p, "pid"); after == before {
		t.Error("a child that was in the middle of a script was called again")
	}
	await(t, "that child is gone", func() bool { return isGone(atoi(t, before)) })
}

func TestCloseEndsRunningScripts(t *testing.T) {
	p := newWorkers(t)
	var wg sync.WaitGroup
	running := make(chan struct{})
	for range 3 {
		wg.Go(func() {
			var once sync.Once
			out := p.Call(t.Context(), &execution.Attempt{Stdout: onLine(func(string) { once.Do(func() { running <- struct{}{} }) })}, &Script{Source: "for ever"})
			if out.Code != tasks.Cancelled || out.Text != "stopped: the agent is closing" {
				t.Errorf("a script that ran during Close: %+v", out)
			}
		})
	}
	for range 3 {
		<-running
	}
	for range 2 {
		p.Close()
		if left := offspring(t); len(left) != 0 {
			t.Errorf("after Close there are the children %v", left)
		}
	}
	wg.Wait()
	if out := p.Call(t.Context(), &execution.Attempt{}, &Script{Source: "echo"}); out.Code != tasks.Cancelled || out.Text != "stopped: the agent is closing" {
		t.Errorf("a call after Close: %+v", out)
	}
}

func TestChildEndsWithItsAgent(t *testing.T) {
	for _, source := range []string{"for ever", "print for ever"} {
		cmd, err := helper.Command("agent")
		if err != nil {
			t.Fatal(err)
		}
		stdin, err1 := cmd.StdinPipe()
		stdout, err2 := cmd.StdoutPipe()
		if err := errors.Join(err1, err2, cmd.Start()); err != nil {
			t.Fatal(err)
		}
		io.WriteString(stdin, source+"\n")
		var pid int
		if _, err := fmt.Fscanln(stdout, &pid); err != nil || isGone(pid) {
			t.Fatalf("the child %d of the agent: %v", pid, err)
		}
		cmd.Process.Kill()
		var exit *exec.ExitError
		if err := cmd.Wait(); !errors.As(err, &exit) {
			t.Error(err)
		}
		await(t, "the child of a killed agent is gone", func() bool { return isGone(pid) || zombie(pid) })
	}
}

// zombie reports whether a process has ended but was not waited for. The orphans of this test
// may have no parent that waits for them.
func zombie(pid int) bool {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err == nil && strings.HasPrefix(string(b[bytes.LastIndexByte(b, ')'):]), ") Z")
}

func TestChildHasNoFilesAndNoNetwork(t *testing.T) {
	inherited, err := syscall.Dup(0) // is not closed on exec
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(inherited)
	p := newWorkers(t)
	if got := value(t, p, "open"); got != `"open /etc/hostname: too many open files, too many open files"` {
		t.Errorf("a child that opens a file and a socket: %s", got)
	}
	want := fmt.Sprintf("%q", fmt.Sprint(os.Getuid(), os.Getgid(), groups(t), []string{}, "/", true))
	if got := value(t, p, "surroundings"); got != want {
		t.Errorf("a child sees %s, want %s", got, want)
	}
	dir := "/proc/" + value(t, p, "pid") + "/"
	if b, err := os.ReadFile(dir + "oom_score_adj"); string(b) != "1000\n" {
		t.Errorf("oom_score_adj is %q, %v", b, err)
	}
	fds, err := os.ReadDir(dir + "fd")
	if err != nil {
		t.Fatal(err)
	}
	for _, fd := range fds {
		what, err := os.Readlink(dir + "fd/" + fd.Name())
		n := atoi(t, fd.Name())
		switch {
		case err != nil:
			t.Error(err)
		case n <= 2 && strings.HasPrefix(what, "pipe:"):
		case n > 2 && (strings.HasPrefix(what, "anon_inode:") || strings.HasPrefix(what, "/sys/fs/cgroup/")): // the Go runtime's
		default:
			t.Errorf("file %d of a child is %s", n, what)
		}
	}
	limits, err1 := os.ReadFile(dir + "limits")
	status, err2 := os.ReadFile(dir + "status")
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"Max core file size", "Max open files"} {
		if l := field(limits, name); l != "0" {
			t.Errorf("%s is %s, want 0", name, l)
		}
	}
	has, limit := atoi(t, field(status, "VmData:"))<<10, atoi(t, field(limits, "Max data size"))
	if left := int64(limit - has); left > testMemory || left < testMemory/2 {
		t.Errorf("a script has %d bytes of memory left, want %d, or a little less", left, testMemory)
	}
}

// field returns the first word after a name.
func field(file []byte, name string) string {
	_, after, _ := bytes.Cut(file, []byte(name))
	word, _, _ := strings.Cut(strings.TrimSpace(string(after)), " ")
	return word
}

func groups(t *testing.T) []int {
	g, err := os.Getgroups()
	if err != nil {
		t.Fatal(err)
	}
	return g
}

func TestChildRunsAsAnotherUser(t *testing.T) {
	suite.Requires(t, suite.OtherUsers)
	p := newPool(t, Config{Helper: "worker", User: &process.User{Name: "somebody", UID: 12345, GID: 23456, Groups: []uint32{34567}}})
	want := fmt.Sprintf("%q", fmt.Sprint(12345, 23456, []int{34567}, []string{}, "/", true))
	if got := value(t, p, "surroundings"); got != want {
		t.Errorf("a child of another user sees %s, want %s", got, want)
	}
	if out := p.Call(t.Context(), &execution.Attempt{Stdout: onLine(func(pid string) { p.Close() })}, &Script{Source: "for ever"}); out.Code != tasks.Cancelled {
		t.Errorf("a child of another user was not killed: %+v", out)
	}
}

func TestStartErrorNamesReason(t *testing.T) {
	p := newPool(t, Config{Helper: "broken"})
	out := p.Call(t.Context(), &execution.Attempt{}, &Script{Source: "echo"})
	if want := "can't start the JavaScript process: no  such thing"; out.Code != tasks.Internal || out.Text != want {
		t.Errorf("%v %q, want internal %q", out.Code, out.Text, want)
	}
	if os.Geteuid() == 0 {
		return
	}
	p = newPool(t, Config{Helper: "worker", User: &process.User{Name: "root"}})
	out = p.Call(t.Context(), &execution.Attempt{}, &Script{Source: "echo"})
	if out.Code != tasks.Internal || out.Fault != tasks.FaultStart || !strings.Contains(out.Text, "permission denied") {
		t.Errorf("Call as root = %+v, want an attempt that never started for lack of permission", out)
	}
}

func TestChildWithInvalidAnswerIsKilled(t *testing.T) {
	p := newPool(t, Config{Helper: "liar"})
	returns := func(r children.Result) string {
		b, _ := tasks.Pack(r)
		return "returns " + string(b)
	}
	call := func(source string) tasks.Outcome {
		return p.Call(t.Context(), &execution.Attempt{}, &Script{Source: source})
	}
	const invalid = "a result whose value is not JSON, or is too long"
	long := []byte(`"` + strings.Repeat("x", tasks.MaxValueBytes-1) + `"`)
	for _, c := range []struct{ source, want string }{
		{"says \x05\x00\x18\x00\x01", "a frame of 1572865 bytes"},
		{returns(children.Result{Value: []byte("{"), Encoding: tasks.JSON}), invalid},
		{returns(children.Result{Value: []byte("1"), Encoding: tasks.Msgpack}), invalid},
		{returns(children.Result{Value: long, Encoding: tasks.JSON}), invalid},
		{returns(children.Result{Code: tasks.Failed, Value: []byte("{")}), "a result of code failed"},
		{returns(children.Result{Code: tasks.Exit}), "a result of code exit"},
		{returns(children.Result{Code: 200}), "a result of code code_200"},
	} {
		want := "panic: the script's process answered with " + c.want
		if out := call(c.source); out.Code != tasks.Panic || out.Text != want || out.Value != nil {
			t.Errorf("%.40q: %v %q, want panic %q", c.source, out.Code, out.Text, want)
		}
	}
	if out := call(returns(children.Result{Value: []byte("[1]"), Encoding: tasks.JSON})); string(out.Value) != "[1]" {
		t.Errorf("a good answer: %+v", out)
	}
}

func TestOutcomeOfDeadChild(t *testing.T) {
	const memory = "the script used more than 100 MiB of memory"
	p := newPool(t, Config{Helper: "liar", MemoryBytes: 100 << 20})
	for source, c := range map[string]struct {
		code tasks.Code
		text string
	}{
		"dies runtime: out of memory: cannot allocate 1099511627776-byte block (4161536 in use)\nfatal error: out of memory": {tasks.Failed, memory},
		"dies fatal error: runtime: cannot allocate memory\n\ngoroutine 1 [running]:":                                        {tasks.Failed, memory},
		"dies fatal error: out of memory allocating heap arena metadata":                                                     {tasks.Failed, memory},
		"dies SIGSEGV: segmentation violation\nPC=0x437d3d m=2 sigcode=1 addr=0x0\n\ngoroutine 0 gp=0x1178580 m=0":           {tasks.Failed, memory},
		"dies SIGSEGV: segmentation violation\nPC=0x437d3d m=0 sigcode=1 addr=0x1ff8\n":                                      {tasks.Failed, memory},
		"grows SIGSEGV: segmentation violation\nPC=0x437d3d m=2 sigcode=1 addr=0xc000200000\n":                               {tasks.Failed, memory},
		"dies panic: nil\n[signal SIGSEGV: segmentation violation code=0x1 addr=0x0 pc=0x437d3d]\n":                          {tasks.Panic, "panic: the script's process ended: exit status 2"},
		"dies runtime: goroutine stack exceeds 67108864-byte limit\nfatal error: stack overflow":                             {tasks.Failed, "the script is nested too deeply: the engine's stack overflowed"},
		"dies fatal error: concurrent map writes\n\ngoroutine 1":                                                             {tasks.Panic, "panic: concurrent map writes"},
		"dies ": {tasks.Panic, "panic: the script's process ended: exit status 2"},
	} {
		var stderr bytes.Buffer
		out := p.Call(t.Context(), &execution.Attempt{Stderr: &stderr}, &Script{Source: source})
		if out.Code != c.code || out.Text != c.text {
			t.Errorf("%s: %v %q, want %v %q", source, out.Code, out.Text, c.code, c.text)
		}
		_, said, _ := strings.Cut(source, " ")
		if want := map[bool]string{true: said}[c.code == tasks.Panic]; stderr.String() != want {
			t.Errorf("%s: standard error has %q, want %q", source, stderr.String(), want)
		}
	}
}
