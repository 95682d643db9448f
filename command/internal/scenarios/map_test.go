//go:build integration

package scenarios

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestBarKeepsUnfinishedLines(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.MapScript)
	con := cmdtest.NewConsole("")
	con.Stdout, con.Terminal, con.ErrTerminal = con.Stderr, true, true // one terminal shows both
	if status := command.Run(&con.Env, []string{"map", "-addr", addr, "-bar", "echo", ":::", "no end"}); status != 0 {
		t.Fatalf("status = %d: %s", status, con.Err.String())
	}
	if got := con.Err.String(); !strings.Contains(got, "no end\n\r") {
		t.Errorf("the terminal gets %q; want the bar below the output", got)
	}
}

// The bubble fails if the goroutine of a list remains.
func TestMapThatFailsEarlyClosesItsLists(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		missing := filepath.Join(t.TempDir(), "missing")
		con := cmdtest.NewConsole("")
		if status := command.Run(&con.Env, []string{"map", "-in", missing, "echo", ":::", "a"}); status != 125 {
			t.Errorf("status = %d, want 125: %s", status, con.Err.String())
		}
	})
}

func TestMapKeepsOrderOfManyInputs(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.MapScript)
	var in, want strings.Builder
	for i := range 2000 {
		fmt.Fprintln(&in, i)
		fmt.Fprintf(&want, "%d [%d]\n", i, i)
	}
	con := cmdtest.NewConsole(in.String())
	con.Want(t, []string{"map", "-addr", addr, "-k", "index"}, 0, want.String(), "")
	con = cmdtest.NewConsole(in.String())
	if status := command.Run(&con.Env, []string{"map", "-addr", addr, "-j", "3", "index"}); status != 0 {
		t.Errorf("status = %d: %s", status, con.Err.String())
	}
	got := strings.SplitAfter(con.Out.String(), "\n")
	slices.SortFunc(got, func(a, b string) int {
		x, _ := strconv.Atoi(strings.Split(a, " ")[0])
		y, _ := strconv.Atoi(strings.Split(b, " ")[0])
		return x - y
	})
	if all := strings.Join(got, ""); all != want.String() {
		t.Errorf("the lines, sorted, are %.100q…; want %.100q…", all, want.String())
	}
}

func TestSlowInputDoesNotStopOthersWithKeptOrder(t *testing.T) {
	t.Parallel()
	others := make(chan struct{})
	_, addr := cmdtest.NewAgent(t, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		switch a.Index {
		case 0:
			select {
			case <-others:
			case <-ctx.Done():
				return tasks.Outcome{Code: tasks.Timeout}
			}
		case 9:
			close(others)
		}
		return cmdtest.MapScript(ctx, a)
	})
	cmdtest.NewConsole("").Want(t, []string{"map", "-addr", addr, "-k", "-j", "2", "-timeout", "10s", "-array", "0-9", "index"}, 0,
		"0 []\n1 []\n2 []\n3 []\n4 []\n5 []\n6 []\n7 []\n8 []\n9 []\n", "")
}

func TestMapJSON(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.MapScript)
	con := cmdtest.NewConsole("a\nb\n")
	if status := command.Run(&con.Env, []string{"map", "-addr", addr, "-json", "-k", "echo"}); status != 0 {
		t.Errorf("status = %d: %s", status, con.Err.String())
	}
	for i, line := range strings.Split(strings.TrimSpace(con.Out.String()), "\n") {
		var s api.TaskStatus
		if err := json.Unmarshal([]byte(line), &s); err != nil || s.Index != i || s.Stdout == nil || *s.Stdout != string("ab"[i]) {
			t.Errorf("line %d is %s (%v)", i, line, err)
		}
	}
}

func TestMapOutputFiles(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.MapScript)
	dir := t.TempDir()
	big := filepath.Join(dir, "big")
	if err := os.WriteFile(big, make([]byte, tasks.MaxInlineBytes+5), 0o644); err != nil {
		t.Fatal(err)
	}
	cmdtest.NewConsole("").Want(t, []string{"map", "-addr", addr, "-in", big, "read", ":::", "a", "b"}, 0, strings.Repeat(fmt.Sprintf("big 644 %d\n", tasks.MaxInlineBytes+5), 2), "")
	cmdtest.NewConsole("").Want(t, []string{"map", "-addr", addr, "-q", "-out", "d", "-out-dir", dir, "files", ":::", "a", "b"}, 0, "", "")
	for _, n := range []string{"1", "2"} {
		if b, err := os.ReadFile(filepath.Join(dir, n, "d", "f")); err != nil || !bytes.HasPrefix(b, []byte("w")) {
			t.Errorf("file of input %s = %q, %v", n, b, err)
		}
	}
}

func TestMapHaltNow(t *testing.T) {
	t.Parallel()
	var running, stopped atomic.Int32
	_, addr := cmdtest.NewAgent(t, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		if running.Add(1) == 4 { // all slots are busy
			return tasks.Outcome{Code: tasks.Exit, Exit: 1}
		}
		<-ctx.Done()
		stopped.Add(1)
		return tasks.Outcome{Code: tasks.Cancelled}
	})
	con := cmdtest.NewConsole("")
	status := command.Run(&con.Env, []string{"map", "-addr", addr, "-halt", "now,fail=1", "-array", "1-100000", "x"})

	// There is no hint to retry, because that would omit the inputs that were never read.
	const ending = "tasks failed\nscagent: hint: see the failure with: scagent status ID\n"
	if !strings.HasSuffix(withoutJobIDs(con.Err.String()), ending) || status != 1 || stopped.Load()+1 != running.Load() {
		t.Errorf("status = %d, %d of %d were stopped: %s", status, stopped.Load(), running.Load(), con.Err.String())
	}
}

func TestMapHaltSoon(t *testing.T) {
	t.Parallel()
	var running, stopped, ended atomic.Int32
	release := make(chan struct{})
	b, addr := cmdtest.NewAgent(t, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		switch n := running.Add(1); {
		case n == 4:
			return tasks.Outcome{Code: tasks.Exit, Exit: 1}
		case n > 4: // it runs in the slot of the failed task
			return tasks.Outcome{}
		}
		select {
		case <-ctx.Done():
			stopped.Add(1)
		case <-release:
			ended.Add(1)
		}
		return tasks.Outcome{}
	})
	con := cmdtest.NewConsole("")
	status := make(chan int)
	go func() {
		status <- command.Run(&con.Env, []string{"map", "-q", "-addr", addr, "-halt", "soon,fail=1", "-array", "1-100000", "x"})
	}()
	count := func(s tasks.State) int { return len(b.Tasks(tasks.ID{}, []tasks.State{s}, 1<<30)) }
	waitFor(t, func() bool { return count(tasks.StateFailed) > 0 && count(tasks.StateQueued) == 0 }) // queued tasks were dropped
	close(release)
	if s := <-status; s != 1 || stopped.Load() != 0 || ended.Load() != 3 || running.Load() == 100_000 {
		t.Errorf("status = %d, %d were stopped and %d ended; want 1, 0 and 3; %s", s, stopped.Load(), ended.Load(), con.Err.String())
	}
}

func TestMapInterrupt(t *testing.T) {
	t.Parallel()
	started, reasons := make(chan struct{}, 100), make(chan error, 100)
	b, addr := cmdtest.NewAgent(t, sleeper(started, false, reasons))
	con := cmdtest.NewConsole("")
	r, w := io.Pipe() // stays open
	defer w.Close()
	con.Stdin = r
	go func() {
		io.WriteString(w, "1\n2\n3\n4\n5\n")
		for range 4 {
			<-started
		}
		con.SignalQueue <- os.Interrupt
	}()
	status := command.Run(&con.Env, []string{"map", "-addr", addr, "-joblog", os.DevNull, "x"})
	want := "scagent: stopping the tasks (press Ctrl-C again to kill them)\n" +
		"scagent: 0 done, 0 failed, 4 cancelled, 1 never started, and the remaining inputs weren't read\n" +
		"scagent: hint: run the unfinished tasks (except inputs that were never submitted) with: scagent retry " + b.Tasks(tasks.ID{}, nil, 1)[0].Run.Short() +
		"\nscagent: hint: to continue, run the same command with -resume\n"
	if status != 130 || con.Out.String() != "up\nup\nup\nup\n" || con.Err.String() != want {
		t.Errorf("map = %d, %q, stderr %q; want 130, four lines, stderr %q", status, con.Out.String(), con.Err.String(), want)
	}
	for _, r := range b.Tasks(tasks.ID{}, nil, 100) {
		if r.State != tasks.StateCancelled {
			t.Errorf("task %d is %s", r.Index, r.State)
		}
	}
}

func TestMapCancelsOnClosedStdout(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.MapScript)
	con := cmdtest.NewConsole("")
	con.Stdout = closedPipe{}
	con.Want(t, []string{"map", "-addr", addr, "-array", "1-1000000", "echo", "x"}, 141, "", "")
}

// TestMapMemoryIsBounded has inputs whose total size is many times the memory limit.
func TestMapMemoryIsBounded(t *testing.T) {
	suite.Long(t)
	inputs := 100_000
	if raced {
		inputs = 10_000 // ten times slower
	}
	_, addr := cmdtest.NewAgent(t, func(context.Context, *execution.Attempt) tasks.Outcome { return tasks.Outcome{} })
	var before, now runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	pad := strings.Repeat("x", 1000)
	read, most := 0, uint64(0)
	r, w := io.Pipe()
	go func() {
		out := w
		for i := range inputs {
			fmt.Fprintf(out, "\"%d %s\"\n", i, pad)
			if read = i; i%10_000 == 9999 {
				runtime.GC()
				runtime.ReadMemStats(&now)
				most = max(most, now.HeapAlloc)
			}
		}
		w.Close()
	}()
	con := cmdtest.NewConsole("")
	con.Stdin = r
	con.Stdout = io.Discard
	if status := command.Run(&con.Env, []string{"map", "-addr", addr, "-j", "1000", "-func", "f"}); status != 0 || read != inputs-1 {
		t.Fatalf("status = %d after %d inputs: %s", status, read, con.Err.String())
	}
	t.Logf("the heap was %d MiB before and at most %d with the map", before.HeapAlloc>>20, most>>20)
	if limit := before.HeapAlloc + 64<<20; most > limit {
		t.Errorf("the heap grew to %d MiB, want at most %d", most>>20, limit>>20)
	}
}

func TestWorkerCanFindInputsInShellLine(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		parts, err := a.Task.ShellParts()
		fmt.Fprintln(a.Stdout, parts, err)
		return tasks.Outcome{}
	})

	want := "[{echo 'x&y'  false  } {x&y true  } { false  }] <nil>\n"
	cmdtest.NewConsole("").Want(t, []string{"map", "-addr", addr, "-dir", `C:\data`, "-shell", "echo 'x&y' {}", ":::", "x&y"}, 0, want, "")
}
