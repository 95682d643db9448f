//go:build integration && linux

package examples

import (
	"bufio"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/scagent/scagent/test/harness/suite"
)

// program is a running example.
type program struct {
	t     *testing.T
	cmd   *exec.Cmd
	stdin io.WriteCloser
	ended chan struct{} // closed when the process has ended

	mu      sync.Mutex
	lines   []string      // of standard output
	changed chan struct{} // closed and replaced when a line is added
}

// build returns the path of the executable of an example.
func build(t *testing.T, name string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", path, "./"+name).CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", name, err, out)
	}
	return path
}

// pool starts processes of one example, which form a pool of their own.
type pool struct {
	t       *testing.T
	path    string // of the executable
	cluster string
	first   string // address of the first process, which the others join
}

func newPool(t *testing.T, name string) *pool {
	return &pool{t: t, path: build(t, name), cluster: "example-" + rand.Text()}
}

// address matches the line in which an example prints its address.
var address = regexp.MustCompile(` at (127\.0\.0\.1:\d+)$`)

// start starts a process that joins the pool.
func (p *pool) start(args ...string) *program {
	p.t.Helper()
	args = append([]string{"-cluster", p.cluster, "-bind", "127.0.0.1"}, args...)
	if p.first != "" {
		args = append([]string{"-join", p.first}, args...)
	}
	g := &program{t: p.t, cmd: exec.Command(p.path, args...), changed: make(chan struct{}), ended: make(chan struct{})}
	out, err := g.cmd.StdoutPipe()
	if err != nil {
		p.t.Fatal(err)
	}
	if g.stdin, err = g.cmd.StdinPipe(); err != nil {
		p.t.Fatal(err)
	}
	g.cmd.Stderr = os.Stderr
	if err := g.cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	go func() {
		defer close(g.ended)
		lines := bufio.NewScanner(out)
		for lines.Scan() {
			g.mu.Lock()
			g.lines = append(g.lines, lines.Text())
			close(g.changed)
			g.changed = make(chan struct{})
			g.mu.Unlock()
		}
		g.cmd.Wait() // status reads the result from cmd.ProcessState
	}()
	p.t.Cleanup(func() {
		g.cmd.Process.Kill()
		<-g.ended
	})
	return g
}

// startNode starts a process that runs until it is stopped, and waits until the process has printed its
// address.
func (p *pool) startNode(args ...string) *program {
	p.t.Helper()
	g := p.start(args...)
	if addr := g.address(); p.first == "" {
		p.first = addr
	}
	return g
}

func (g *program) address() string {
	g.t.Helper()
	return address.FindStringSubmatch(g.await("its address", address.MatchString))[1]
}

func (g *program) printed() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.lines)
}

// await returns the first line that matches, and waits for it. want describes the line.
func (g *program) await(want string, matches func(line string) bool) string {
	g.t.Helper()
	limit := time.After(time.Minute)
	for {
		g.mu.Lock()
		lines, changed := g.lines, g.changed
		g.mu.Unlock()
		if i := slices.IndexFunc(lines, matches); i >= 0 {
			return lines[i]
		}
		select {
		case <-changed:
		case <-g.ended:
			if !slices.ContainsFunc(g.printed(), matches) {
				g.t.Fatalf("%v ended and did not print %s; it printed\n%s", g.cmd.Args, want, strings.Join(g.printed(), "\n"))
			}
		case <-limit:
			g.t.Fatalf("%v did not print %s within a minute; it printed\n%s", g.cmd.Args, want, strings.Join(lines, "\n"))
		}
	}
}

func (g *program) awaitLine(want string) {
	g.t.Helper()
	g.await(strconv.Quote(want), func(s string) bool { return s == want })
}

// typeLine writes a line to standard input.
func (g *program) typeLine(line string) {
	g.t.Helper()
	if _, err := io.WriteString(g.stdin, line+"\n"); err != nil {
		g.t.Fatal(err)
	}
}

// status waits for the end of the process, and returns its exit status.
func (g *program) status() int {
	g.t.Helper()
	select {
	case <-g.ended:
	case <-time.After(time.Minute):
		g.t.Fatalf("%v did not end within a minute; it printed\n%s", g.cmd.Args, strings.Join(g.printed(), "\n"))
	}
	return g.cmd.ProcessState.ExitCode()
}

func TestProgramInReadmeCompiles(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, program, found := strings.Cut(string(text), "```go\npackage main\n")
	program, _, _ = strings.Cut(program, "```\n")
	if !found {
		t.Fatal("the README has no program")
	}

	file := filepath.Join(t.TempDir(), "main.go")
	if err := os.WriteFile(file, []byte("package main\n"+program), 0o600); err != nil {
		t.Fatal(err)
	}

	// With an empty cache, vet first analyses each imported package. The compiler finds them built.
	check := exec.Command("go", "list", "-export", file)
	if suite.All() {
		check = exec.Command("go", "vet", file)
	}
	if out, err := check.CombinedOutput(); err != nil {
		t.Errorf("the program in the README: %v\n%s", err, out)
	}
}

// TestWordcountWithKilledWorker kills a worker while it counts. The input is a named pipe, so that
// the test can write text until the worker has some of it, and more after the kill.
func TestWordcountWithKilledWorker(t *testing.T) {
	suite.Thorough(t)
	t.Parallel()
	p := newPool(t, "wordcount")
	p.startNode("-name", "w1")
	w2 := p.startNode("-name", "w2")
	path := filepath.Join(t.TempDir(), "text")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	text, err := os.OpenFile(path, os.O_RDWR, 0) // O_WRONLY would wait for a reader
	if err != nil {
		t.Fatal(err)
	}
	defer text.Close()
	count := p.start("-name", "m", "-count", path)
	written := 0
	write := func() {
		t.Helper()
		text.SetWriteDeadline(time.Now().Add(time.Minute))
		if _, err := text.WriteString(strings.Repeat("The quick brown fox\njumps over the lazy dog, the end.\n", 500)); err != nil {
			t.Fatalf("%v; wordcount printed\n%s", err, strings.Join(count.printed(), "\n"))
		}
		written += 500
	}
	for end := time.Now().Add(time.Minute); !slices.Contains(w2.printed(), "counts for m"); write() {
		if time.Now().After(end) {
			t.Fatal("w2 did not count within a minute")
		}
	}
	w2.cmd.Process.Kill()
	for range 200 {
		write()
	}
	text.Close()
	want := []string{fmt.Sprint(3*written, " the")}
	for _, word := range []string{"brown", "dog", "end", "fox", "jumps", "lazy", "over", "quick"} {
		want = append(want, fmt.Sprint(written, " ", word))
	}
	if status := count.status(); status != 0 || !slices.Equal(count.printed(), want) {
		t.Errorf("wordcount ended with %d and printed\n%s\nwant\n%s", status, strings.Join(count.printed(), "\n"), strings.Join(want, "\n"))
	}
}

// TestChat checks that lines arrive once, in order, and only in their room.
func TestChat(t *testing.T) {
	suite.Thorough(t)
	t.Parallel()
	p := newPool(t, "chat")
	ann := p.startNode("-name", "ann")
	bob := p.startNode("-name", "bob")
	eve := p.startNode("-name", "eve", "-room", "attic")
	for _, g := range []*program{ann, bob, eve} {
		for _, name := range []string{"ann", "bob", "eve"} {
			if !slices.Contains(g.cmd.Args, name) {
				g.awaitLine("* " + name + " has come")
			}
		}
	}
	var want []string
	for i := range 100 {
		ann.typeLine(fmt.Sprint("hello ", i))
		want = append(want, fmt.Sprint("ann: hello ", i))
	}
	bob.awaitLine("ann: hello 99")
	bob.typeLine("bye")
	ann.awaitLine("bob: bye")
	bob.cmd.Process.Signal(syscall.SIGINT)
	if status := bob.status(); status != 0 {
		t.Errorf("bob ended with %d", status)
	}
	ann.await("that bob has gone", func(s string) bool { return strings.HasPrefix(s, "* bob has gone") })
	if got := slices.DeleteFunc(bob.printed(), func(s string) bool { return strings.HasPrefix(s, "*") }); !slices.Equal(got, want) {
		t.Errorf("bob printed %q, want %q", got, want)
	}
	if got := slices.DeleteFunc(eve.printed(), func(s string) bool { return strings.HasPrefix(s, "*") }); len(got) > 0 {
		t.Errorf("eve, in another room, printed %q", got)
	}
}

// TestConfigPush publishes two configurations at once. All nodes must agree on one of them, and a
// node that joins later must receive it.
func TestConfigPush(t *testing.T) {
	suite.Long(t)
	t.Parallel()
	p := newPool(t, "configpush")
	var all []*program
	for i := range 4 {
		all = append(all, p.startNode("-name", fmt.Sprint("n", i)))
	}
	// When each node has received a configuration of every other node, all are connected.
	for i, g := range all {
		g.typeLine(fmt.Sprint("first of ", i))
		for _, o := range all {
			o.awaitLine(fmt.Sprint("config: first of ", i))
		}
	}
	all[1].typeLine("one")
	all[2].typeLine("two")
	all[1].awaitLine("config: one")
	all[2].awaitLine("config: two")
	last := func(g *program) string {
		lines := g.printed()
		return lines[len(lines)-1]
	}
	eventually(t, "all nodes have the same one of the two configurations", func() bool {
		for _, g := range all {
			if l := last(g); l != last(all[0]) || l != "config: one" && l != "config: two" {
				return false
			}
		}
		return true
	})
	agreed := last(all[0])
	late := p.startNode("-name", "late")
	late.awaitLine(agreed)
	late.typeLine("third")
	for _, g := range append(all, late) {
		g.awaitLine("config: third")
	}
}

func eventually(t *testing.T, want string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("after a minute it is not true that %s", want)
		}
	}
}

// TestGrowingPool checks that workers that join get tasks, that the others repeat the tasks of a
// killed worker, and that each task counts once. There are more tasks than the workers can run, so
// that some are left for the last worker that joins.
func TestGrowingPool(t *testing.T) {
	suite.Long(t)
	t.Parallel()
	p := newPool(t, "growingpool")
	m := p.startNode("-name", "m", "-tasks", "1000000")
	w1 := p.startNode("-name", "w1", "-work")
	m.awaitLine("w1 joins")
	m.awaitLine("w1 works")
	w2 := p.startNode("-name", "w2", "-work")
	m.awaitLine("w2 joins")
	m.awaitLine("w2 works")
	w1.cmd.Process.Kill()
	m.awaitLine("w1 leaves")
	w3 := p.startNode("-name", "w3", "-work")
	m.awaitLine("w3 works")
	m.cmd.Process.Signal(syscall.SIGINT)
	m.checkSum(0)
	p.first = w2.address() // m has ended
	p.start("-name", "m2", "-tasks", "100").checkSum(100)
	for _, w := range []*program{w2, w3} {
		w.cmd.Process.Signal(syscall.SIGINT)
		if status := w.status(); status != 0 {
			t.Errorf("%v ended with %d", w.cmd.Args, status)
		}
	}
}

// checkSum waits for the end of a growingpool that submits tasks, and checks its sum, which shows
// that each task counted once. tasks is their number; 0 is any number above 0.
func (g *program) checkSum(tasks int) {
	g.t.Helper()
	status, done := g.status(), 0
	for _, line := range g.printed() {
		var w string
		var n int
		if k, _ := fmt.Sscanf(line, "%s did %d", &w, &n); k == 2 {
			done += n
		}
	}
	if tasks == 0 {
		tasks = done
	}
	sum := fmt.Sprint("sum ", (tasks-1)*tasks*(2*tasks-1)/6)
	if status != 0 || done == 0 || done != tasks || !slices.Contains(g.printed(), sum) {
		g.t.Errorf("%v ended with %d after %d tasks, want 0 after %d tasks, and %q:\n%s", g.cmd.Args, status, done, tasks, sum, strings.Join(g.printed(), "\n"))
	}
}
