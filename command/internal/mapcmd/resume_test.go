package mapcmd

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/shellwords"
)

// jobLines returns the lines of a log for the commands. Those after a "!" have failed.
func jobLines(commands ...string) string {
	var b strings.Builder
	for i, c := range commands {
		exit := "0"
		if rest, ok := strings.CutPrefix(c, "!"); ok {
			c, exit = rest, "1"
		}
		b.WriteString(strings.Join([]string{string(rune('1' + i)), "w", "1.0", "     0.100", "0", "0", exit, "0", c}, "\t") + "\n")
	}
	return b.String()
}

func TestResumeSkipsLoggedInputs(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, cmdtest.MapScript)
	for _, c := range []struct {
		name, log, command string
		want               string // the inputs that run
		said               string
	}{
		{"a new input before the others", jobLines("echo b", "echo c"), "echo ::: a b c", "a", ""},
		{"equal inputs are counted", jobLines("echo a", "echo b", "echo a"), "echo ::: a a b a", "a", ""},
		{"a number in the command", jobLines("echo b -1"), "echo {} -{#} ::: a b c", "a c", ""},
		{"quotes of GNU parallel", jobLines(`echo a\ b`, `echo 'c'`), "-0 echo", "d", ""},
		{"a command that was edited", jobLines("echo -n b.x", "echo -n c.x"), "echo ::: a.x b.x c.x d.x", "a.x d.x", `run with a different command, "echo -n b.x"`},
		{"an edited command with one line", jobLines("printf b"), "echo ::: a b", "a", "run with a different command"},
		{"a line that is broken off", jobLines("echo a") + "2\tw\t1.0\t0.1\t0\t0\t0\t0\tech", "echo ::: a b", "b", ""},
		{"a last line without its end", strings.TrimSuffix(jobLines("echo a", "echo b"), "\n"), "echo ::: a b c", "c", ""},
		{"failures count", jobLines("!echo a", "echo b"), "echo ::: a b c", "c", ""},
		{"but not with -resume-failed", jobLines("!echo a", "echo b"), "-resume-failed echo ::: a b c", "a c", ""},
		{"the first of equal inputs has failed", jobLines("!echo 1 a", "echo 2 a"), "-resume-failed echo {#} {} ::: a a", "1", ""},
		{"failures of an edited command", jobLines("echo -n a", "!echo -n b", "echo -n c"), "-resume-failed echo ::: a b c d", "b d", "run with a different command"},
		{"of several sources", jobLines("x a 1", "!x a 2", "x b 1", "x b 2"), "-resume-failed echo {2}{1} ::: a b ::: 1 2", "2a", "run with a different command"},
		{"of a part of the input", jobLines("x 1.png a", "!x 2.png b", "x 3.png c"), "-resume-failed echo {/.} ::: d/a.c d/b.c d/c.c", "b", "run with a different command"},
		{"of other inputs", jobLines("x a 1", "!x a 2", "x b 1", "x b 2"), "-resume-failed echo {2}{1} ::: b a ::: 1 2", "1a 1b 2a 2b", ""},
		{"of inputs that moved", jobLines("echo -n b", "!echo -n c"), "-resume-failed echo ::: a b c", "a c", "run with a different command"},
		{"of other inputs in the same directories", jobLines("x d1 a", "!x d2 a"), "-resume-failed echo ::: d2/a d3/a", "d2/a d3/a", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			log := filepath.Join(t.TempDir(), "log")
			cmdtest.WriteText(t, log, follow.JoblogHead+c.log)
			con := cmdtest.NewConsole("a b\x00c\x00d")
			flag := "-resume"
			if strings.Contains(c.command, "-resume-failed") {
				flag = "-k"
			}
			args := append([]string{"map", "-addr", addr, "-k", "-joblog", log, flag}, strings.Fields(c.command)...)
			status := cmdtest.Run(&con.Env, args)
			var got []string
			for l := range strings.SplitSeq(strings.TrimSpace(mustFile(t, log)), "\n") {
				if strings.Contains(l, "\t1.0\t") || strings.HasPrefix(l, "Seq") {
					continue
				}
				_, input, _ := strings.Cut(l, "\techo ")
				got = append(got, strings.Fields(input)[0])
			}
			slices.Sort(got) // lines come as tasks end
			if status != 0 || strings.Join(got, " ") != c.want || !strings.Contains(con.Err.String(), c.said) || c.said == "" && con.Err.String() != "" {
				t.Errorf("map = %d, ran %q, want %q; said %q, want %q", status, got, c.want, con.Err.String(), c.said)
			}
			// The log has each input now, and another run has nothing to do.
			before := mustFile(t, log)
			con = cmdtest.NewConsole("a b\x00c\x00d")
			cmdtest.Run(&con.Env, args)
			if now := mustFile(t, log); now != before {
				t.Errorf("another run adds %q", strings.TrimPrefix(now, before))
			}
		})
	}
}

func mustFile(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// If the command does not contain the input, a comment in the log does.
func TestResumeWithInputNumbers(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, cmdtest.MapScript)
	log := filepath.Join(t.TempDir(), "log")
	cmdtest.NewConsole("").Want(t, []string{"map", "-addr", addr, "-k", "-joblog", log, "-array", "5-6", "index"}, 0, "5 []\n6 []\n", "")
	cmdtest.NewConsole("").Want(t, []string{"map", "-addr", addr, "-k", "-joblog", log, "-resume", "-array", "4-7", "index"}, 0, "4 []\n7 []\n", "")
	// Logs of earlier versions have no such comment, so the position of the input counts.
	cmdtest.WriteText(t, log, follow.JoblogHead+jobLines("index", "index"))
	cmdtest.NewConsole("").Want(t, []string{"map", "-addr", addr, "-k", "-joblog", log, "-resume", "-array", "4-7", "index"}, 0, "6 []\n7 []\n", "")
}

func TestSplitWords(t *testing.T) {
	for line, want := range map[string]string{
		`a  b`: "a|b", `'a b'c "d \" $e" f\ g`: `a bc|d " $e|f g`, `''`: "", `it"s 'x`: `it"s|'x`, "a '" + "b\nc'": "a|b\nc",
	} {
		if got := strings.Join(shellwords.Split(line), "|"); got != want {
			t.Errorf("splitWords(%q) = %q, want %q", line, got, want)
		}
	}
}
