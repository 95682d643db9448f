package shipped

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/runner/function"
	"github.com/scagent/scagent/test/harness/suite"
)

// The test binary is the shipped program, and do is its function.
var do = tasks.NewFunc("do", func(ctx context.Context, in string) (string, error) {
	info := tasks.FromContext(ctx)
	switch verb, rest, _ := strings.Cut(in, " "); verb {
	case "pid":
		return strconv.Itoa(os.Getpid()), nil
	case "env":
		stdin, err := io.ReadAll(os.Stdin)
		return fmt.Sprintf("%q %q", os.Environ(), stdin), err
	case "info":
		return fmt.Sprintln(info.Function, info.Task, info.Run, info.Attempt, info.Node, info.Caller, info.CallerID, tasks.Metadata(ctx)), nil
	case "log":
		info.Logger.Warn("slow", "bytes", 1<<20)
		fmt.Fprint(firstStdout, "two ")
		println("words")
	case "deadline":
		at, _ := ctx.Deadline()
		return time.Until(at).String(), nil
	case "wait":
		info.Logger.Info("begun", "pid", os.Getpid())
		<-ctx.Done()
		lastCause = context.Cause(ctx)
		return "", ctx.Err()
	case "cause":
		return fmt.Sprint(lastCause), nil
	case "hang":
		info.Logger.Info("begun", "pid", os.Getpid())
		time.Sleep(time.Hour)
	case "fail":
		return "", tasks.NoRetry(tasks.RetryAfter(time.Minute, tasks.Coded("quota", errors.New("too much"), 7)))
	case "panic":
		panic("boom")
	case "crash":
		go panic("elsewhere")
		time.Sleep(time.Hour)
	case "exit":
		println("last words")
		os.Exit(3)
	case "goexit":
		runtime.Goexit()
	case "signal":
		syscall.Kill(os.Getpid(), syscall.SIGKILL)
		time.Sleep(time.Hour)
	case "send":
		for fd := 3; fd < 20; fd++ {
			if to, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", fd)); strings.HasPrefix(to, "pipe:") {
				syscall.Write(fd, []byte(rest))
			}
		}
		time.Sleep(time.Hour)
	}
	return in, nil
})

// firstStdout is the standard output from before Serve, as the logger in a package variable has it.
var firstStdout = os.Stdout

// lastCause is the reason for which the last call of "wait" was stopped.
var lastCause error

// agentEnv names a directory. With it the test binary is an agent whose only call hangs.
const agentEnv = "SHIPPED_TEST_AGENT"

func TestMain(m *testing.M) {
	functions := function.NewRegistry()
	functions.Register(do)
	if os.Args[len(os.Args)-1] == argument {
		fmt.Println("before Serve")
	}
	Serve(functions)
	if dir := os.Getenv(agentEnv); dir != "" {
		a := attempt("v1", "hang")
		a.Logger = slog.New(slog.NewTextHandler(os.Stdout, nil))
		New(workdir.Config{Root: dir}, children.New(), nil, slog.Default()).Run(context.Background(), a)
		return
	}
	suite.Run(m)
}

// file is a program with its hash.
type file struct {
	bytes []byte
	hash  string
}

func fileOf(b []byte) file { return file{b, fmt.Sprintf("%x", sha256.Sum256(b))} }

// programs are two versions of the test binary, and a file that cannot be started.
var programs = sync.OnceValue(func() map[string]file {
	self, _ := os.ReadFile("/proc/self/exe")
	return map[string]file{"v1": fileOf(self), "v2": fileOf(append(self, 2)), "broken": fileOf([]byte("\x7fELF\x00"))}
})

// attempt returns a call of do in one of the programs.
func attempt(version, in string) *execution.Attempt {
	f := programs()[version]
	t, _ := do.With(tasks.CallOptions{Ship: true}).Task(in)
	t.Inputs = []tasks.Input{{Name: "program", Content: tasks.Content{Blob: f.hash}}}
	open := func(context.Context, *tasks.Content) (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(f.bytes)), nil
	}
	return &execution.Attempt{Task: &t, Open: open, Stderr: new(bytes.Buffer)}
}

// book is a log that the test can read while it is written.
type book struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *book) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *book) has(s string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Contains(b.text.String(), s)
}

type fixture struct {
	*Runner
	t   *testing.T
	log book
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t}
	f.Runner = New(workdir.Config{Root: t.TempDir(), Grace: time.Hour}, children.New(), function.NewRegistry(), logs.From(log.New(&f.log, "", 0)))
	t.Cleanup(f.Close)
	return f
}

func (f *fixture) Close() {
	f.processes.Close()
	f.Runner.Close()
}

// value runs an attempt that must succeed.
func (f *fixture) value(a *execution.Attempt) (s string) {
	f.t.Helper()
	out := f.Run(f.t.Context(), a)
	if out.Code != tasks.OK || tasks.Unpack(out.Value, &s) != nil {
		f.t.Fatalf("Run = %v %q, want a string", out.Code, out.Text)
	}
	return s
}

func (f *fixture) call(in string) string {
	f.t.Helper()
	return f.value(attempt("v1", in))
}

// begin runs an attempt until its function has logged "begun", and returns a function that stops it.
func (f *fixture) begin(a *execution.Attempt) (stop func(tasks.StopReason) tasks.Outcome) {
	ctx, cancel := context.WithCancelCause(f.t.Context())
	var records book
	a.Logger = slog.New(slog.NewTextHandler(&records, nil))
	ended := make(chan tasks.Outcome, 1)
	go func() { ended <- f.Run(ctx, a) }()
	await(func() bool { return records.has("begun") })
	return func(r tasks.StopReason) tasks.Outcome {
		cancel(&tasks.StopError{Reason: r})
		return <-ended
	}
}

func (f *fixture) files() []string {
	names, _ := filepath.Glob(filepath.Join(f.cfg.Root, "*"))
	return names
}

func await(so func() bool) {
	for !so() {
		time.Sleep(2 * time.Millisecond)
	}
}

// runs reports whether a process exists, and is no zombie.
func runs(pid string) bool {
	stat, err := os.ReadFile("/proc/" + pid + "/stat")
	return err == nil && !bytes.Contains(stat, []byte(") Z "))
}

func TestProcessIsReusedUnlessBusy(t *testing.T) {
	f := newFixture(t)
	first := f.call("pid")
	if second := f.call("pid"); second != first {
		t.Errorf("two calls in a row ran in processes %s and %s", first, second)
	}
	stop := f.begin(attempt("v1", "wait"))
	other := f.call("pid")
	if other == first {
		t.Errorf("process %s made two calls at once", first)
	}
	stop(tasks.StopCancel)
	f.Close()
	if runs(first) || runs(other) || len(f.files()) > 0 {
		t.Errorf("after Close: the processes run: %v, %v; files: %q", runs(first), runs(other), f.files())
	}
	if out := f.Run(t.Context(), attempt("v1", "pid")); out.Fault != tasks.FaultStart {
		t.Errorf("Run after Close = %+v, want an attempt that never started", out)
	}
}

func TestIdleProcessEndsAndProgramIsRemoved(t *testing.T) {
	old := children.MaxIdle
	t.Cleanup(func() { children.MaxIdle = old })
	children.MaxIdle = 20 * time.Millisecond
	f := newFixture(t)
	stop := f.begin(attempt("v1", "wait"))
	time.Sleep(3 * children.MaxIdle)
	if len(f.files()) != 1 || stop(tasks.StopCancel).Code != tasks.Cancelled {
		t.Error("a busy process was treated as idle")
	}
	pid := f.call("pid")
	await(func() bool { return !runs(pid) && len(f.files()) == 0 })
	if f.call("pid") == pid {
		t.Error("the process that has ended made a call")
	}
}

func TestOnlyAgentCanChangeProgram(t *testing.T) {
	f := newFixture(t)
	f.call("pid")
	if st, err := os.Stat(f.files()[0]); err != nil || st.Mode() != 0o711 {
		t.Errorf("the program is %v, %v; want mode 0711", st, err)
	}
}

func TestEnvironmentHasOnlyResourcesOfCall(t *testing.T) {
	f := newFixture(t)
	a := attempt("v1", "env")
	a.Env = map[string]string{"CUDA_VISIBLE_DEVICES": "1"}
	if got, want := f.value(a), `["CUDA_VISIBLE_DEVICES=1"] ""`; got != want {
		t.Errorf("environment and standard input = %s, want %s", got, want)
	}
	if got, want := f.call("env"), `[] ""`; got != want {
		t.Errorf("in the next call = %s, want %s", got, want)
	}
}

func TestVersionsRunSideBySide(t *testing.T) {
	f := newFixture(t)
	v1, v2 := f.call("pid"), f.value(attempt("v2", "pid"))
	if v1 == v2 || f.call("pid") != v1 || f.value(attempt("v2", "pid")) != v2 || len(f.files()) != 2 {
		t.Errorf("processes %s and %s, files %q; want one of each for each version", v1, v2, f.files())
	}
}

func TestProgramIsCopiedOnce(t *testing.T) {
	f := newFixture(t)
	var opened atomic.Int32
	run := func(in string) {
		a := attempt("v1", in)
		open := a.Open
		a.Open = func(ctx context.Context, c *tasks.Content) (io.ReadCloser, error) {
			opened.Add(1)
			return open(ctx, c)
		}
		if out := f.Run(t.Context(), a); out.Code != tasks.Panic {
			t.Errorf("Run = %+v, want a panic", out)
		}
	}
	var wg sync.WaitGroup
	for range 3 {
		wg.Go(func() { run("panic") })
	}
	wg.Wait()
	run("panic") // no process is left
	if n := opened.Load(); n != 1 {
		t.Errorf("the program was opened %d times", n)
	}
}

func TestProgramThatCannotStartBlamesWorker(t *testing.T) {
	unfetched, forged := attempt("v1", "pid"), attempt("v1", "pid")
	unfetched.Open = func(context.Context, *tasks.Content) (io.ReadCloser, error) { return nil, io.ErrClosedPipe }
	forged.Open = attempt("v2", "pid").Open
	for name, a := range map[string]*execution.Attempt{"not fetched": unfetched, "another hash": forged, "no program": attempt("broken", "pid")} {
		if out := newFixture(t).Run(t.Context(), a); out.Code != tasks.Internal || out.Fault != tasks.FaultStart {
			t.Errorf("%s: Run = %+v, want an attempt that never started", name, out)
		}
	}
}

func TestProgramForNewerProcessorNeverStarted(t *testing.T) {
	for script, isTooNew := range map[string]bool{
		"echo 'This program can only be run on AMD64 processors with v3 microarchitecture support.' >&2; exit 1": true,
		"echo 'runtime: this CPU has no VFPv3 floating point hardware, so it cannot run' >&2; exit 1":            true,
		"echo 'SIGILL: illegal instruction' >&2; exit 2":                                                         true,
		"kill -ILL $$":                        true,
		"echo 'no configuration' >&2; exit 1": false,
	} {
		program := fileOf([]byte("#!/bin/sh\n" + script + "\n"))
		a := attempt("v1", "pid")
		a.Task.Inputs[0].Blob = program.hash
		a.Open = func(context.Context, *tasks.Content) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(program.bytes)), nil
		}

		out := newFixture(t).Run(t.Context(), a)
		if got := out.Code == tasks.NotExecutable && out.Fault == tasks.FaultStart; got != isTooNew {
			t.Errorf("%s: Run = %+v; want the processor to be blamed: %v", script, out, isTooNew)
		}
	}
}

func TestIllegalInstructionInCallIsNoWrongProcessor(t *testing.T) {
	if needsNewerProcessor(&children.Crash{Ready: true, Output: "SIGILL: illegal instruction\n"}) {
		t.Error("a call that has begun counts as never started")
	}
}

func TestFunctionKnowsItsAttempt(t *testing.T) {
	a := attempt("v1", "info")
	a.ID, a.Run, a.N, a.Node, a.Caller, a.CallerID = tasks.ID{1}, tasks.ID{2}, 3, "worker", "master", "id"
	a.Task.Metadata = map[string]string{"tenant": "7"}
	if got, want := newFixture(t).value(a), fmt.Sprintln("do", a.ID, a.Run, "3 worker master id map[tenant:7]"); got != want {
		t.Errorf("the function saw %q, want %q", got, want)
	}
}

func TestLogAndOutputReachAgent(t *testing.T) {
	f := newFixture(t)
	var records bytes.Buffer
	a := attempt("v1", "log")
	a.Logger, a.N = slog.New(slog.NewTextHandler(&records, nil)), 2
	f.value(a)
	if want := "level=WARN msg=slow attempt=2 bytes=1048576 "; !strings.Contains(records.String(), want) {
		t.Errorf("the log is %q, want %q", &records, want)
	}
	await(func() bool { return f.log.has("words") })
	if !f.log.has(`text="two words"`) || !f.log.has(`text="before Serve"`) {
		t.Error("a line of output is split or missing in the log")
	}
}

func TestDeadlineReachesFunction(t *testing.T) {
	f := newFixture(t)
	pid := f.call("pid")
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Hour)
	defer cancel()
	var text string
	tasks.Unpack(f.Run(ctx, attempt("v1", "deadline")).Value, &text)
	if left, _ := time.ParseDuration(text); left < 9*time.Hour || left > 10*time.Hour {
		t.Errorf("the function has %q, want nearly 10h", text)
	}
	ctx, cancel = context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if out := f.Run(ctx, attempt("v1", "wait")); out.Code != tasks.Timeout || f.call("pid") != pid {
		t.Errorf("Run = %+v; want a timeout that leaves the process alive", out)
	}
}

func TestCancelReachesFunction(t *testing.T) {
	f := newFixture(t)
	if out := f.begin(attempt("v1", "wait"))(tasks.StopInterrupt); out.Code != tasks.Cancelled {
		t.Errorf("Run = %+v, want cancelled", out)
	}
	if got := f.call("cause"); got != "stopped: interrupt" {
		t.Errorf("the function was stopped by %q", got)
	}
}

func TestLateCancelSparesNextCall(t *testing.T) {
	f := newFixture(t)
	for i := range 200 {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Duration(i)*time.Microsecond, cancel)
		f.Run(ctx, attempt("v1", "pid"))
		f.call("pid")
	}
}

func TestFunctionThatIgnoresContextIsKilled(t *testing.T) {
	for reason, grace := range map[tasks.StopReason]time.Duration{tasks.StopCancel: 20 * time.Millisecond, tasks.StopKill: 0} {
		f := newFixture(t)
		pid := f.call("pid")
		a := attempt("v1", "hang")
		a.Task.Grace = grace
		if out := f.begin(a)(reason); out.Code != tasks.Cancelled || runs(pid) {
			t.Errorf("%v: Run = %+v; the process runs: %v", reason, out, runs(pid))
		}
	}
}

func TestErrorKeepsItsProperties(t *testing.T) {
	f := newFixture(t)
	pid := f.call("pid")
	r := tasks.Result{State: tasks.StateFailed, Outcome: f.Run(t.Context(), attempt("v1", "fail"))}
	if coded, ok := errors.AsType[*tasks.CodedError](r.Err()); !ok || coded.Code != "quota" || string(coded.Details) != "7" || r.Text != "too much" ||
		r.Fault != tasks.FaultFinal || r.RetryAfter() != time.Minute {
		t.Errorf("Run = %+v", r.Outcome)
	}
	if f.call("pid") != pid {
		t.Error("the error has ended the process")
	}
}

func TestCrashEndsOnlyItsProcess(t *testing.T) {
	lost := []byte{byte(tasks.Busy), 0, 0, 0, 0}
	f := newFixture(t)
	f.call("pid")
	before, _ := os.ReadDir("/proc/self/fd")
	for _, c := range []struct {
		in           string
		code         tasks.Code
		text, stderr string
	}{
		{"panic", tasks.Panic, "panic: boom", "shipped_linux_test.go"},
		{"crash", tasks.Panic, "panic: elsewhere", "shipped_linux_test.go"},
		{"exit", tasks.Exit, "exit status 3", "last words"},
		{"goexit", tasks.Panic, "ended its goroutine", ""},
		{"signal", tasks.Signalled, "SIGKILL", ""},
		{"send nonsense", tasks.Panic, "answered with a frame of", ""},
		{"send \x05\x00\x00\x00\x01\xc1", tasks.Panic, "answered with an invalid frame", ""},
		{"send " + string(append([]byte{5, 0, 0, 0, byte(len(lost))}, lost...)), tasks.Panic, "answered with a result of code busy", ""},
	} {
		pid, a := f.call("pid"), attempt("v1", c.in)
		out := f.Run(t.Context(), a)
		if out.Code != c.code || !strings.Contains(out.Text, c.text) || !strings.Contains(fmt.Sprint(a.Stderr), c.stderr) || runs(pid) {
			t.Errorf("%q: Run = %v %q with %q, and the process runs: %v; want %v %q with %q", c.in, out.Code, out.Text, a.Stderr, runs(pid), c.code, c.text, c.stderr)
		}
	}
	f.call("pid")

	// The pipes of an ended process are closed in the background. If they leak, the test runs into its time limit.
	for {
		if after, _ := os.ReadDir("/proc/self/fd"); len(after) <= len(before) {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// A worker and a program may have different versions, so the places of the fields are fixed, and later ones are ignored.
func TestRequestKeepsItsFormat(t *testing.T) {
	want := request{Function: "f", Packed: []byte("p"), Args: []json.RawMessage{[]byte("1")}, Metadata: map[string]string{"m": "1"},
		Env: map[string]string{"e": "2"}, Task: []byte("t"), Run: []byte("r"), Attempt: 3, Node: "n", Caller: "c", CallerID: "i", Timeout: 4, IsLast: true}
	const fields = "\xa1f\xc4\x01p\x91\xc4\x011\x81\xa1m\xa11\x81\xa1e\xa12\xc4\x01t\xc4\x01r\x03\xa1n\xa1c\xa1i\x04\xc3"
	if b, err := tasks.Pack(&want); string(b) != "\x9d"+fields || err != nil {
		t.Errorf("Pack = %q, %v; want a list of 13 with %q", b, err, fields)
	}
	var got request
	if err := tasks.Unpack([]byte("\x9e"+fields+"\xa5later"), &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("Unpack with a further field = %+v, %v; want %+v", got, err, want)
	}

	got = request{}
	want.IsLast = false
	if err := tasks.Unpack([]byte("\x9c"+fields[:len(fields)-1]), &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("Unpack without the last field = %+v, %v; want %+v", got, err, want)
	}
}

func TestLargeArgumentAndResult(t *testing.T) {
	in := strings.Repeat("x", 4*tasks.MaxValueBytes)
	a := attempt("v1", in)
	packed, program := a.Task.Packed, a.Open
	a.Task.Packed, a.Task.Content = nil, &tasks.Content{Blob: "arguments", Size: int64(len(packed))}
	a.Open = func(ctx context.Context, c *tasks.Content) (io.ReadCloser, error) {
		if c.Blob == "arguments" {
			return io.NopCloser(bytes.NewReader(packed)), nil
		}
		return program(ctx, c)
	}
	if got := newFixture(t).value(a); got != in {
		t.Errorf("the result has %d bytes, want %d", len(got), len(in))
	}
}

func TestKilledAgentLeavesNoProcess(t *testing.T) {
	agent := exec.Command("/proc/self/exe")
	agent.Env = []string{agentEnv + "=" + t.TempDir()}
	out, err := agent.StdoutPipe()
	if err := errors.Join(err, agent.Start()); err != nil {
		t.Fatal(err)
	}
	record, _ := bufio.NewReader(out).ReadString('\n')
	_, pid, _ := strings.Cut(record, "pid=")
	pid, _, _ = strings.Cut(pid, " ")
	if pid == "" || !runs(pid) {
		t.Errorf("the agent logged %q, want a process that runs", record)
	}
	agent.Process.Kill()
	agent.Wait()
	await(func() bool { return pid == "" || !runs(pid) })
}

func TestResourceReplacesVariableOfHostForOneCall(t *testing.T) {
	f := newFixture(t)
	f.cfg.Env = map[string]string{"A": "host"}

	a := attempt("v1", "env")
	a.Env = map[string]string{"A": "call"}
	if got, want := f.value(a), `["A=call"] ""`; got != want {
		t.Errorf("environment and standard input = %s, want %s", got, want)
	}
	if got, want := f.call("env"), `["A=host"] ""`; got != want {
		t.Errorf("in the next call = %s, want %s", got, want)
	}
}
