//go:build linux

package child

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/execution"
)

// patience is how long tests wait for an event without a promised time. Only a failing
// test waits that long.
const patience = 3 * time.Minute

func TestMain(m *testing.M) {
	helpers := map[string]func() int{
		"worker": func() int { return Serve(func() Evaluate { return evaluate }) },
		"liar":   liar,
		"broken": func() int { fmt.Fprintln(os.Stderr, "no\x1b such thing\nat all"); return 3 },
		"agent":  doomedAgent,
	}
	helper.Serve(helpers)
	helper.Offer(helpers)
	os.Exit(m.Run())
}

// evaluate does what the source of the script says.
func evaluate(ctx context.Context, s *Script, stdout, stderr io.Writer) tasks.Outcome {
	value := func(format string, args ...any) tasks.Outcome {
		return tasks.Outcome{Value: fmt.Appendf(nil, format, args...), Encoding: tasks.JSON}
	}
	switch s.Source {
	case "echo":
		args, err := json.Marshal(s.Args)
		if err != nil {
			return tasks.Outcome{Code: tasks.Failed, Text: err.Error()}
		}
		return value("[%d,%d,%s]", s.Seed[0], s.Seed[1], args)
	case "pid":
		return value("%d", os.Getpid())
	case "print":
		fmt.Fprint(stdout, strings.Repeat("o", 100_000))
		fmt.Fprint(stderr, strings.Repeat("e", 70_000))
		return value("1")
	case "until interrupted":
		fmt.Fprintln(stdout, "it runs")
		<-ctx.Done()
		return tasks.Outcome{Code: tasks.Cancelled}
	case "for ever":
		fmt.Fprintln(stdout, os.Getpid())
		for n := 0; ; n++ {
		}
	case "print for ever":
		for {
			fmt.Fprintln(stdout, os.Getpid())
		}
	case "hold":
		kept = append(kept, bytes.Repeat([]byte{1}, maxHeld+1))
		return value("%d", os.Getpid())
	case "open":
		_, fileErr := os.Open("/etc/hostname")
		_, socketErr := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
		return value("%q", fmt.Sprint(fileErr, ", ", socketErr))
	case "surroundings":
		dir, _ := os.Getwd()
		groups, _ := os.Getgroups()
		return value("%q", fmt.Sprint(os.Getuid(), os.Getgid(), groups, os.Environ(), dir, syscall.Getpgrp() == os.Getpid()))
	case "nothing useful":
		return tasks.Outcome{Code: tasks.Failed, Text: strings.Repeat("é", children.MaxTextBytes)}
	}
	return tasks.Outcome{Code: tasks.BadInput, Text: "unknown"}
}

var kept [][]byte

// liar is a child that a script controls. Its answer is the source of the script without the
// first word, which says where the answer goes.
func liar() int {
	children.Serve(os.Stdin, os.Stdout, func(_ context.Context, input []byte, _, _ io.Writer) (r children.Result) {
		var s Script
		tasks.Unpack(input, &s)
		switch word, rest, _ := strings.Cut(s.Source, " "); word {
		case "returns":
			tasks.Unpack([]byte(rest), &r)
		case "says":
			os.Stdout.WriteString(rest)
		case "grows":
			kept = append(kept, bytes.Repeat([]byte{1}, 64<<20))
			fallthrough
		case "dies":
			os.Stderr.WriteString(rest)
			os.Exit(2)
		}
		return r
	})
	return 0
}

// doomedAgent is an agent that the test kills. It runs a script that never ends.
func doomedAgent() int {
	source, err := bufio.NewReader(os.Stdin).ReadString('\n')
	if err != nil {
		return 1
	}
	p, err := New(Config{Pool: children.New(), Helper: "worker", MemoryBytes: testMemory})
	if err != nil {
		return 1
	}
	p.Call(context.Background(), &execution.Attempt{Stdout: os.Stdout}, &Script{Source: strings.TrimSpace(source)})
	return 0
}

const testMemory = 1 << 30

func newPool(t testing.TB, cfg Config) *Pool {
	t.Helper()
	cfg.MemoryBytes = cmp.Or(cfg.MemoryBytes, testMemory)
	cfg.Pool = children.New()
	p, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p
}

func newWorkers(t testing.TB) *Pool { return newPool(t, Config{Helper: "worker"}) }

// value runs a script that must succeed, and returns its value.
func value(t testing.TB, p *Pool, source string) string {
	t.Helper()
	var stderr bytes.Buffer
	out := p.Call(t.Context(), &execution.Attempt{Stderr: &stderr}, &Script{Source: source})
	if out.Code != tasks.OK {
		t.Fatalf("%s: %v %q, standard error:\n%s", source, out.Code, out.Text, stderr.String())
	}
	return string(out.Value)
}

// await waits until a condition is true.
func await(t testing.TB, what string, is func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !is(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not after %v: %s", patience, what)
		}
	}
}

// isGone reports whether there is no process with that id.
func isGone(pid int) bool { return syscall.Kill(pid, 0) == syscall.ESRCH }
