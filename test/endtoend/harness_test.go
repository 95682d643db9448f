//go:build integration && linux

package endtoend

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/scagent/scagent/test/harness/hosts"
	"github.com/scagent/scagent/test/harness/suite"
)

// patience is how long tests wait for events without a promised time. Only a test that fails waits
// so long. A task that must not end by itself sleeps far longer.
const patience = 3 * time.Minute

// waitDelay is how long the children of a process may keep its output open after it has ended.
const waitDelay = 15 * time.Second

func TestMain(m *testing.M) {
	if text := os.Getenv(ordersVariable); text != "" {
		os.Exit(asAttacker(text))
	}
	program.once.Do(buildProgram) // here, so that no test's time includes it
	status := suite.Run(m)
	if program.dir != "" {
		os.RemoveAll(program.dir)
	}
	processes.Remove()
	os.Exit(status)
}

// processes is the cgroup of all processes that tests start.
var processes = hosts.Cgroup{Name: "scagent-test"}

// program is the program under test, built when the first test asks for it.
var program struct {
	once sync.Once
	dir  string
	err  error
}

// binary returns the path of the program.
func binary(t testing.TB) string {
	t.Helper()
	program.once.Do(buildProgram)
	if program.err != nil {
		t.Fatal(program.err)
	}
	return filepath.Join(program.dir, "scagent")
}

func buildProgram() {
	if program.dir, program.err = os.MkdirTemp("", "scagent-test-"); program.err != nil {
		return
	}
	build := exec.Command("go", "build", "-ldflags=-s -w", "-o", program.dir+"/scagent", "../..")
	if suite.All() { // the fast tests need no static program, and use the packages that go test has compiled
		build.Env = append(os.Environ(), "CGO_ENABLED=0")
	}
	if out, err := build.CombinedOutput(); err != nil {
		program.err = fmt.Errorf("go build: %w\n%s", err, out)
	}
}

// need skips the test if the machine lacks one of the programs. If no test
// may be skipped, it fails the test instead.
func need(t testing.TB, programs ...string) {
	t.Helper()
	var lacks []string
	for _, p := range programs {
		if _, err := exec.LookPath(p); err != nil {
			lacks = append(lacks, p)
		}
	}
	if len(lacks) > 0 {
		lack(t, strings.Join(lacks, ", "))
	}
}

// lack skips the test because the machine lacks something, or fails it like need.
func lack(t testing.TB, what string) {
	t.Helper()
	if os.Getenv("SCAGENT_TEST_NO_SKIP") != "" {
		t.Fatalf("this machine lacks %s, and nothing may be skipped", what)
	}
	t.Skipf("SKIPPED: this machine lacks %s", what)
}

// output is the output of a process. Each write wakes the goroutines that wait for a line.
type output struct {
	mu      sync.Mutex // guards the fields below
	text    bytes.Buffer
	changed chan struct{}
	closed  bool
}

func newOutput() *output { return &output{changed: make(chan struct{})} }

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.text.Write(b)
	close(o.changed)
	o.changed = make(chan struct{})
	return len(b), nil
}

func (o *output) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed = true
	close(o.changed)
	o.changed = make(chan struct{})
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// await waits for a complete line that contains all the words, and returns it.
func (o *output) await(t testing.TB, words ...string) string {
	t.Helper()
	deadline := time.NewTimer(patience)
	defer deadline.Stop()
	for {
		o.mu.Lock()
		text, changed, closed := o.text.String(), o.changed, o.closed
		o.mu.Unlock()
		for line := range strings.Lines(text) {
			if strings.HasSuffix(line, "\n") && containsAll(line, words) {
				return strings.TrimSuffix(line, "\n")
			}
		}
		if closed {
			t.Fatalf("the process ended without a line with %q; it wrote:\n%s", words, text)
		}
		select {
		case <-changed:
		case <-deadline.C:
			t.Fatalf("no line with %q within %s in:\n%s", words, patience, text)
		}
	}
}

func containsAll(s string, words []string) bool {
	for _, w := range words {
		if !strings.Contains(s, w) {
			return false
		}
	}
	return true
}

// process is a process that a test started. It is killed when the test ends.
type process struct {
	t        testing.TB
	cmd      *exec.Cmd
	started  time.Time
	out, err *output
	done     chan struct{} // closed when it has ended and its output is read
	ended    time.Time     // valid after done
}

// start starts a command. out and err record its output, unless the command already has writers.
func start(t testing.TB, cmd *exec.Cmd) *process {
	t.Helper()
	p := &process{t: t, cmd: cmd, out: newOutput(), err: newOutput(), done: make(chan struct{})}
	if cmd.Stdout == nil {
		cmd.Stdout = p.out
	}
	if cmd.Stderr == nil {
		cmd.Stderr = p.err
	}
	cmd.WaitDelay = waitDelay
	cmd.SysProcAttr = &syscall.SysProcAttr{} // no Pdeathsig: the kernel would send it when the thread that started the process ends
	processes.Use(cmd.SysProcAttr)
	p.started = time.Now()
	if err := cmd.Start(); err != nil {
		t.Fatalf("start %v: %v", cmd.Args, err)
	}
	go func() {
		cmd.Wait() // ProcessState has the result
		p.ended = time.Now()
		p.out.close()
		p.err.close()
		close(p.done)
	}()
	t.Cleanup(p.kill)
	return p
}

func (p *process) pid() int { return p.cmd.Process.Pid }

// signal sends a signal, unless the process has ended.
func (p *process) signal(s syscall.Signal) {
	p.t.Helper()
	if err := p.cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		p.t.Fatalf("signal %v to %v: %v", s, p.cmd.Args, err)
	}
}

// kill kills it and waits for its end.
func (p *process) kill() {
	p.cmd.Process.Kill() // an error means that it has ended
	<-p.done
}

// result is how a command ended.
type result struct {
	args           []string
	stdout, stderr string
	status         int // 128+n when signal n killed it
	took           time.Duration
}

func (r *result) String() string {
	return fmt.Sprintf("%q: status %d after %s\nstdout: %s\nstderr: %s", r.args, r.status, r.took.Round(time.Millisecond), r.stdout, r.stderr)
}

// await waits for the end of the process.
func (p *process) await() *result {
	p.t.Helper()
	return p.awaitFor(patience)
}

// awaitWithoutAgent is await for a command that first waits 30 s for the return of its agent.
func (p *process) awaitWithoutAgent() *result {
	p.t.Helper()
	return p.awaitFor(30*time.Second + patience)
}

func (p *process) awaitFor(limit time.Duration) *result {
	p.t.Helper()
	select {
	case <-p.done:
	case <-time.After(limit):
		p.t.Fatalf("%q has not ended after %s\nstdout: %s\nstderr: %s", p.cmd.Args, limit, p.out, p.err)
	}
	r := &result{args: p.cmd.Args, stdout: p.out.String(), stderr: p.err.String(), took: p.ended.Sub(p.started)}
	r.status = p.cmd.ProcessState.ExitCode()
	if ws := p.cmd.ProcessState.Sys().(syscall.WaitStatus); ws.Signaled() {
		r.status = 128 + int(ws.Signal())
	}
	return r
}

// want fails the test unless the command ended with a status and printed
// exactly this on standard output.
func (r *result) want(t testing.TB, status int, stdout string) *result {
	t.Helper()
	if r.status != status || r.stdout != stdout {
		t.Fatalf("%s\nwant status %d, stdout %q", r, status, stdout)
	}
	return r
}

// ok fails the test unless the command ended with 0, and returns what it printed.
func (r *result) ok(t testing.TB) string {
	t.Helper()
	if r.status != 0 {
		t.Fatal(r)
	}
	return r.stdout
}

// oneMessage matches a line of scagent with its hints and notes.
var oneMessage = regexp.MustCompile(`^scagent: .*\n(scagent: (hint|note): .*\n)*$`)

// complains is says for an error.
func (r *result) complains(t testing.TB, status int, words ...string) {
	t.Helper()
	r.says(t, status, words...)
	if !strings.HasPrefix(r.stderr, "scagent: error: ") {
		t.Errorf("%s\nwant an error on stderr", r)
	}
}

// says fails the test unless the command ended with the status, printed nothing on standard
// output, and printed one message that contains all the words.
func (r *result) says(t testing.TB, status int, words ...string) {
	t.Helper()
	switch {
	case r.status != status:
		t.Errorf("%s\nwant status %d", r, status)
	case r.stdout != "":
		t.Errorf("%s\nwant nothing on stdout", r)
	case !oneMessage.MatchString(r.stderr) || !containsAll(r.stderr, words):
		t.Errorf("%s\nwant one message on stderr with %q", r, words)
	}
}

// eventually calls ok every 50 ms until it returns true, and returns how long that took. After the
// limit it fails the test and prints the last state.
func eventually(t testing.TB, limit time.Duration, what string, ok func() (bool, any)) time.Duration {
	t.Helper()
	begin := time.Now()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		good, state := ok()
		if took := time.Since(begin); good {
			return took
		} else if took > limit {
			t.Fatalf("not within %s: %s; last: %v", limit, what, state)
		}
		<-tick.C
	}
}

// took logs a duration, but does not fail the test, because this machine may be busy. Tests in
// synctest bubbles check the promised times.
func took(t testing.TB, what string, d time.Duration) {
	t.Helper()
	t.Logf("%s: %s", what, d.Round(time.Millisecond))
}
