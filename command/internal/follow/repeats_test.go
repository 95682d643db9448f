package follow

import (
	"bytes"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
)

// printSteps prints the events of one task, and returns standard output and standard error. A step is "lost" or "retry",
// which begin an attempt, a final state, or output; that of standard error begins with "!".
func printSteps(f Format, steps ...string) (stdout, stderr string) {
	c := cmdtest.NewConsole("")
	s := NewStreams(&c.Env)
	p := NewPrinter(f, s)

	attempt := uint32(1)
	for _, step := range steps {
		e := api.StreamEvent{Type: api.StreamOutput, Stream: Stdout, DataBase64: []byte(step)}
		switch {
		case step == "lost" || step == "retry":
			attempt++
			e = api.StreamEvent{Type: api.StreamAgain, Failed: step == "retry"}
		case step == "done" || step == "cancelled":
			e = api.StreamEvent{Type: api.StreamResult, Result: &api.TaskStatus{State: tasks.State(step)}}
		case strings.HasPrefix(step, "!"):
			e.Stream = Stderr
			e.DataBase64 = e.DataBase64[1:]
		}

		e.Attempt = attempt
		p.Event("w", &e)
	}

	p.End()
	s.Flush()
	return c.Out.String(), c.Err.String()
}

func TestRepeatedOutputIsPrintedOnce(t *testing.T) {
	for _, c := range []struct {
		name     string
		format   Format
		steps    string
		stdout   string
		stderr   string // without messages
		warnings int
	}{
		{name: "in other pieces", steps: "ab|c|lost|a|bcd|e|done", stdout: "abcde"},
		{name: "nothing more", steps: "ab|lost|ab|done", stdout: "ab"},
		{name: "lost while it repeats", steps: "abc|lost|a|lost|abcd|lost|abcde|done", stdout: "abcde"},
		{name: "differs", steps: "a|b|lost|a|x|y|done", stdout: "abaxy", warnings: 1},
		{name: "differs, and the third repeats the second", steps: "ab|lost|ax|lost|axy|done", stdout: "abaxy", warnings: 1},
		{name: "shorter", steps: "a|b|lost|a|done", stdout: "aba", warnings: 1},
		{name: "silent", steps: "a|lost|done", stdout: "a", warnings: 1},
		{name: "cancelled while it repeats", steps: "a|b|lost|a|cancelled", stdout: "ab"},
		{name: "streams in another order", steps: "a|!e|lost|!ef|ab|done", stdout: "ab", stderr: "ef"},
		{name: "only stderr differs", steps: "a|!1|lost|!2|ab|done", stdout: "ab", stderr: "12", warnings: 1},
		{name: "only the first attempt complains", steps: "a|!Terminated|lost|ab|done", stdout: "ab", stderr: "Terminated"},
		{name: "after a failure", steps: "a|retry|ab|done", stdout: "aab", warnings: 1},
		{name: "fails while it repeats", steps: "!long|lost|!x|retry|done", stderr: "longx", warnings: 2},
		{name: "lines continue", format: Format{Several: true}, steps: "a\nb|lost|a\nbc\n|done", stdout: "w: a\nw: bc\n"},
		{name: "a line of the other stream continues", format: Format{Several: true}, steps: "a|!1|lost|!2\n|ab\n|done", stdout: "w: ab\n", stderr: "w: 2\n", warnings: 1},
		{name: "group", format: Format{Group: true}, steps: "a|!1|lost|b|retry|c|!3|done", stdout: "c", stderr: "3"},
		{name: "group with several targets", format: Format{Group: true, Several: true}, steps: "a\n|lost|b\n|done", stdout: "w: b\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			stdout, said := printSteps(c.format, strings.Split(c.steps, "|")...)

			stderr := ""
			for line := range strings.Lines(said) {
				own, _, _ := strings.Cut(line, "scagent: ")
				stderr += own
			}
			if n := strings.Count(said, " earlier output"); stdout != c.stdout || stderr != c.stderr || n != c.warnings {
				t.Errorf("%q prints %q and %q; want %q, and %q with %d warnings", c.steps, stdout, said, c.stdout, c.stderr, c.warnings)
			}
		})
	}
}

func TestDifferenceShowsBeforeAttemptEnds(t *testing.T) {
	first := slices.Repeat([]string{"epoch\n"}, 10_000)
	stdout, _ := printSteps(Format{}, slices.Concat(first, []string{"lost", "epoch\n", "other\n"})...)
	if !strings.HasSuffix(stdout, "epoch\nother\n") {
		t.Errorf("the output ends with %q, want the two lines of the new attempt", stdout[len(stdout)-12:])
	}
}

// pieces splits b at random places.
func pieces(random *rand.Rand, b []byte) (steps []string) {
	for len(b) > 0 {
		n := min(len(b), 1+random.IntN(40_000))
		steps = append(steps, string(b[:n]))
		b = b[n:]
	}
	return steps
}

func TestLargeOutputIsCompared(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	whole := bytes.Repeat([]byte("0123456789\n"), 300_000)
	printed := whole[:2<<20]

	for _, changedAt := range []int{-1, 0, 1 << 20, len(printed) - 1, len(printed)} {
		next := bytes.Clone(whole)
		if changedAt >= 0 {
			next[changedAt] = 'x'
		}

		want := next
		if !bytes.HasPrefix(next, printed) {
			want = slices.Concat(printed, next)
		}

		got, _ := printSteps(Format{}, slices.Concat(pieces(random, printed), []string{"lost"}, pieces(random, next), []string{"done"})...)
		if got != string(want) {
			t.Errorf("with a change at %d, the output has %d bytes and differs from the %d expected", changedAt, len(got), len(want))
		}
	}
}

func TestOutputIsPrintedAgainWithoutTemporaryFile(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	t.Setenv("TMPDIR", missing)
	t.Setenv("TMP", missing)

	piece := strings.Repeat("x", maxUnspilledBytes+1)
	stdout, stderr := printSteps(Format{}, piece, piece, "lost", piece, piece, "done")
	if len(stdout) != 4*len(piece) || !strings.Contains(stderr, "no space to compare") {
		t.Errorf("the output has %d bytes, and the messages are %q; want both attempts, and a warning", len(stdout), stderr)
	}
}

func TestFingerprintGrowsWithLogarithmOfSize(t *testing.T) {
	var f fingerprint
	for range 1 << 20 {
		f.add([]byte("line\n"))
	}
	if len(f.marks) > 800 {
		t.Errorf("a million writes leave %d marks, want at most 800", len(f.marks))
	}
}
