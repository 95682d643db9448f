//go:build linux

package children

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// The tests of packages js/child and shipped cover crashes, kills, slow readers and the end of the agent.

// The argument of the test binary as a child.
const (
	serves = "__serves"
	hangs  = "__hangs"
)

func TestMain(m *testing.M) {
	switch os.Args[len(os.Args)-1] {
	case serves:
		fmt.Print("no whole line")
		Serve(os.Stdin, os.Stdout, handle)
	case hangs:
		fmt.Println("not ready")
		time.Sleep(time.Hour)
	}
	m.Run()
}

// handle waits for the duration in its input. It returns the id of the process, and the reason if it was stopped.
func handle(ctx context.Context, input []byte, stdout, _ io.Writer) Result {
	if d, _ := time.ParseDuration(string(input)); d > 0 {
		stdout.Write([]byte("begun"))
		select {
		case <-time.After(d):
		case <-ctx.Done():
			return Result{Code: tasks.Failed, Text: context.Cause(ctx).Error()}
		}
	}
	return Result{Value: strconv.AppendInt(nil, int64(os.Getpid()), 10)}
}

type fixture struct {
	*Pool
	Program
	t *testing.T
}

func newFixture(t *testing.T, argument string) *fixture {
	f := &fixture{Pool: New(), t: t, Program: Program{
		Spec: process.Spec{Argv: []string{"/proc/self/exe", argument}}, MaxFrameBytes: 100, Check: func(*Result) error { return nil },
		Crashed: func(c *Crash) tasks.Outcome {
			return tasks.Outcome{Code: tasks.Exit, Text: fmt.Sprint(c.Output, c.Ready)}
		},
	}}
	t.Cleanup(f.Close)
	return f
}

type onWrite func()

func (f onWrite) Write(b []byte) (int, error) {
	f()
	return len(b), nil
}

func (f *fixture) call(ctx context.Context, input string, begun onWrite) tasks.Outcome {
	return f.Call(ctx, &f.Program, &Call{Attempt: &execution.Attempt{}, Stdout: begun, Input: []byte(input), Grace: time.Hour})
}

// pid returns the id of the process that gets a call which takes the duration.
func (f *fixture) pid(d time.Duration, begun onWrite) int {
	f.t.Helper()
	out := f.call(f.t.Context(), d.String(), begun)
	pid, err := strconv.Atoi(string(out.Value))
	if err != nil {
		f.t.Fatalf("Call = %+v, want the id of a process", out)
	}
	return pid
}

func (f *fixture) awaitIdle(n int) {
	for ; ; time.Sleep(time.Millisecond) {
		f.mu.Lock()
		idle := len(f.idle)
		f.mu.Unlock()
		if idle == n {
			return
		}
	}
}

func TestProcessIsReplacedAfterMaxCalls(t *testing.T) {
	f := newFixture(t, serves)
	f.MaxCalls = 2
	first, second, third := f.pid(0, nil), f.pid(0, nil), f.pid(0, nil)
	if second != first || third == first || syscall.Kill(first, 0) != syscall.ESRCH {
		t.Errorf("three calls went to %d, %d and %d; want the first process to end after two", first, second, third)
	}
}

func TestLastIdleProcessStaysAsSpare(t *testing.T) {
	f := newFixture(t, serves)
	f.Spare = true
	var inner int
	outer := f.pid(time.Millisecond, func() { inner = f.pid(0, nil) })
	f.awaitIdle(3)
	for _, c := range []*proc{f.idle[0], f.idle[1], f.idle[2]} { // in this order their timers end
		f.retire(c)
	}
	for syscall.Kill(inner, 0) == nil {
		time.Sleep(time.Millisecond)
	}
	if f.awaitIdle(1); f.pid(0, nil) != outer {
		t.Error("the process that is left is not the one used last")
	}
}

func TestDeadProcessIsNotCalled(t *testing.T) {
	f := newFixture(t, serves)
	f.Spare = true
	pid := f.pid(0, nil)
	syscall.Kill(pid, syscall.SIGKILL)
	if f.awaitIdle(1); f.pid(0, nil) == pid {
		t.Errorf("process %d answered after its death", pid)
	}
}

func TestStopReachesCallAfterLongOnes(t *testing.T) {
	f := newFixture(t, serves)
	pid := f.pid(4*watchDelay, func() {})
	ctx, cancel := context.WithCancel(t.Context())
	if out := f.call(ctx, "1h", onWrite(cancel)); out.Code != tasks.Cancelled || f.pid(0, nil) != pid {
		t.Errorf("Call = %+v; want a cancelled call that leaves the process alive", out)
	}
}

func TestLateStopSparesNextCall(t *testing.T) {
	f := newFixture(t, serves)
	for i := range 10 {
		ctx, cancel := context.WithCancel(t.Context())
		f.call(ctx, (watchDelay * time.Duration(5+i) / 10).String(), onWrite(cancel))
		f.pid(2*watchDelay, func() {})
	}
}

func TestProcessThatIsNotReadyInTimeIsKilled(t *testing.T) {
	f := newFixture(t, hangs)
	f.StartTimeout = 50 * time.Millisecond
	if out := f.call(t.Context(), "", nil); out.Text != "not ready\nfalse" && out.Text != "false" { // a slow start prints nothing
		t.Errorf("Call = %+v, want the outcome of a process that was not ready", out)
	}
}

// await reads frames as the answers to a call.
func await(frames []byte) (*Result, error) {
	c := &proc{program: &Program{MaxFrameBytes: 100, Check: func(*Result) error { return nil }}, answers: bufio.NewReader(bytes.NewReader(frames))}
	return c.await(&Call{Attempt: &execution.Attempt{}})
}

// failure is output, and a result with a text of two lines.
const failure = "\x03\x00\x00\x00\x01o\x04\x00\x00\x00\x01e\x05\x00\x00\x00\x0a\x01\x02\x01\x00\x03a\nb{}"

func TestFramesKeepTheirFormat(t *testing.T) {
	var b bytes.Buffer
	want := &Result{Code: 1, Encoding: 2, Final: true, Text: "a\nb", Value: []byte("{}")}
	result := want.encode()
	err := errors.Join(send(&b, stdoutFrame, []byte("o")), send(&b, stderrFrame, []byte("e")), send(&b, resultFrame, result))
	if b.String() != failure || err != nil {
		t.Errorf("the frames are %q, %v; want %q", &b, err, failure)
	}
	if r, err := await([]byte(failure)); err != nil || !reflect.DeepEqual(r, want) || r.outcome().Text != "a b" || r.outcome().Fault != tasks.FaultFinal {
		t.Errorf("await = %+v, %v; want a final result whose outcome has one line", r, err)
	}
}

// bad are frames that a process must not send, with the beginning of their errors.
var bad = map[string]string{
	"\x05\xff\xff\xff\xff":                      "a frame of 4294967295 bytes",
	"\x03\x00\x00\x00\x65":                      "a frame of 101 bytes",
	"\x01\x00\x00\x00\x00":                      "a frame of kind 1",
	"\x05\x00\x00\x00\x02\xa1x":                 "an invalid frame: the result is incomplete",
	"\x05\x00\x00\x00\x06\x00\x00\x00\x00\x02a": "an invalid frame: the result is incomplete",
	"\x05":                 "EOF",
	"\x05\x00\x00\x00\x01": "unexpected EOF",
}

func TestInvalidFramesAreErrors(t *testing.T) {
	for frame, want := range bad {
		if r, err := await([]byte(frame)); r != nil || !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("await(%q) = %+v, %v; want %q", frame, r, err, want)
		}
	}
}

func FuzzAnswer(f *testing.F) {
	f.Add([]byte(failure))
	for frame := range bad {
		f.Add([]byte(frame))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := await(b); err == nil {
			if o := r.outcome(); o.Text != phrase.Clean(o.Text) || len(o.Value) > len(b) {
				t.Fatalf("outcome = %+v", o)
			}
		}
	})
}
