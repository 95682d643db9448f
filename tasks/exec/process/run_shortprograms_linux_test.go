package process_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

// afterShortProgram returns a Spec for a program that Run expects to end within d.
func afterShortProgram(t *testing.T, d time.Duration, line string) *process.Spec {
	s := shell(t, line)
	s.Nets = new(process.Nets)
	t.Cleanup(s.Nets.ExpectShort(d))
	return s
}

func TestOutputOfProgramExpectedToBeShortIsWhole(t *testing.T) {
	for _, c := range []struct {
		name, line, stdin, stdout, stderr string
		wait                              time.Duration
	}{
		{"short", "echo a; echo b >&2", "", "a\n", "b\n", long},
		{"with standard input", "cat", "a", "a", "", long},
		{"with a child that writes later", "(sleep 0.05; echo late) & echo a", "", "a\nlate\n", "", long},
		{"longer", "echo a; sleep 0.05; echo b", "", "a\nb\n", "", time.Millisecond},
		{"more than a pipe holds", "head -c 300000 /dev/zero", "", string(make([]byte, 300000)), "", time.Millisecond},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Cleanup(process.SetFinishTime(long))
			var stdout, stderr strings.Builder
			s := afterShortProgram(t, c.wait, c.line)
			s.Stdout, s.Stderr = &stdout, &stderr
			if c.stdin != "" {
				s.Stdin = strings.NewReader(c.stdin)
			}
			ex := mustRun(t, t.Context(), s)
			if stdout.String() != c.stdout || stderr.String() != c.stderr || ex.StdoutBytes != int64(len(c.stdout)) {
				t.Errorf("stdout %.20q, stderr %q, %d bytes; want %.20q and %q", &stdout, &stderr, ex.StdoutBytes, c.stdout, c.stderr)
			}
		})
	}
}

func TestProgramExpectedToBeShortIsStopped(t *testing.T) {
	s, out := afterShortProgram(t, time.Millisecond, "echo up; exec sleep 1000"), awaiting("up")
	s.Stdout = out
	if ex := mustRun(t, stopping(t, out, tasks.StopCancel), s); ex.Stopped != tasks.StopCancel {
		t.Errorf("Run = %+v, want a program that was cancelled", ex)
	}
}

func TestShortProgramsLeaveNoOpenFiles(t *testing.T) {
	s := afterShortProgram(t, long, "echo a")
	s.Stdout, s.Stderr = new(strings.Builder), new(strings.Builder)
	mustRun(t, t.Context(), s)
	before, _ := os.ReadDir("/proc/self/fd")
	for range 20 {
		mustRun(t, t.Context(), s)
	}
	if after, _ := os.ReadDir("/proc/self/fd"); len(after) >= len(before)+20 {
		t.Errorf("%d open files after 20 programs, and %d before", len(after), len(before))
	}
}
