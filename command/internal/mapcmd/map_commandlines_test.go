package mapcmd

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestCommandLinesGiveTheirOutputAndStatus(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, cmdtest.MapScript)
	file := filepath.Join(t.TempDir(), "inputs")
	if err := os.WriteFile(file, []byte("x\x00y\nz"), 0o600); err != nil {
		t.Fatal(err)
	}

	const isConverted = " is valid JSON, so it isn't passed as a string\nscagent: hint: to pass all inputs as strings, add -text\n"
	for _, c := range []struct {
		name           string
		args           []string
		stdin          string
		status         int
		stdout, stderr string
	}{
		{"inputs of the command line", []string{"-k", "show", ":::", "a b", "", "c"}, "no", 0, "[\"a b\"]\n[\"\"]\n[\"c\"]\n", ""},
		{"no inputs", []string{"show", ":::"}, "no", 0, "", ""},
		{"inputs of standard input", []string{"-k", "show", "{#}", "{/.}", "-{}-"}, "d/a.b\n\nlast", 0,
			"[\"1\" \"a\" \"-d/a.b-\"]\n[\"2\" \"\" \"--\"]\n[\"3\" \"last\" \"-last-\"]\n",
			"scagent: warning: standard input: line 2 is empty, so its task gets an empty input\nscagent: hint: to skip empty lines, add -r\n"},
		{"inputs of a file", []string{"-k", "-0", "-a", file, "show"}, "no", 0, "[\"x\"]\n[\"y\\nz\"]\n", ""},
		{"no such file", []string{"-a", file + "x", "show"}, "", 125, "", "scagent: error: -a: open " + file + "x: no such file or directory\n"},
		{"numbers", []string{"-k", "-array", "3-8:2", "index"}, "", 0, "3 []\n5 []\n7 []\n", ""},
		{"indexes", []string{"-k", "index"}, "a\nb", 0, "0 [a]\n1 [b]\n", ""},
		{"a line of the shell", []string{"-k", "-shell", "cat {} | wc"}, "it's\nb c\nplain", 0, "cat 'it'\\''s' | wc\ncat 'b c' | wc\ncat plain | wc\n", ""},
		{"a function", []string{"-k", "-func", "f"}, "1\n{\"a\": 2}\nword", 0, "1\n{\"a\":2}\n\"word\"\n", "scagent: warning: the input 1" + isConverted},
		{"broken JSON, quietly", []string{"-q", "-k", "-func", "f"}, "[1]\n[NaN]\n{x", 0, "[1]\n\"[NaN]\"\n\"{x\"\n",
			`scagent: warning: input 2 ("[NaN]") isn't valid JSON, so it's passed as a string: invalid character 'N' looking for ` +
				"beginning of value at byte 2\nscagent: hint: fix it, or add -text to pass all inputs as strings\n"},
		{"a function's argument", []string{"-k", "-func", "f", "[3]", "{}"}, "1", 0, "[3]\n", ""},
		{"combinations", []string{"-k", "show", "-{}-", ":::", "a b", "c", ":::", "1"}, "", 0, "[\"-a b 1-\"]\n[\"-c 1-\"]\n", ""},
		{"a value per argument", []string{"-k", "show", ":::", "a b", "c", ":::", "1"}, "", 0, "[\"a b\" \"1\"]\n[\"c\" \"1\"]\n", ""},
		{"a function of several inputs", []string{"-k", "-func", "f", "-colsep", ",", "{2}"}, "1,12e5\nx,y", 0, "12e5\n\"y\"\n", "scagent: warning: the input 12e5" + isConverted},
		{"by lines", []string{"-lb", "echo", "a\nb"}, "x", 0, "a\nb\n", ""},
		{"as they are written", []string{"echo"}, "x", 0, "x", ""},
		{"failures", []string{"-k", "exit"}, "1\n0\n2", 2, "",
			"scagent: error: 1 of 3 tasks failed on w with exit status 1 (input \"1\")\n" +
				"scagent: error: 1 of 3 tasks failed on w with exit status 2 (input \"2\")\n" +
				"scagent: hint: see the failures with: scagent status ID\nscagent: hint: rerun them with: scagent retry -wait ID\n"},
		{"failures, quietly", []string{"-q", "exit"}, "1\n0\n2", 2, "", ""},
		{"retried", []string{"-retry", "1", "flaky"}, "x", 0, "x 2\n", "scagent: note: 1 task passed only on a retry (input \"x\")\n"},
		{"no such worker", []string{"-on", "w9", "-wait-workers", "1ms", "echo"}, "x", 125, "", "scagent: error: neither worker is named w9\n"},
		{"a bad input", []string{"-q", "-k", "{}"}, "echo\n\ny", 125, "", "scagent: error: input 2 (\"\"): invalid task: argv[0] is empty, expected the program to run\n"},
		{"bar", []string{"-bar", "echo", ":::", "x"}, "", 0, "x", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			con := cmdtest.NewConsole(c.stdin)
			status := cmdtest.Run(&con.Env, append([]string{"map", "-addr", addr}, c.args...))
			errors := con.Err.String()
			if c.name == "bar" {
				if !strings.Contains(errors, "["+strings.Repeat("#", 30)+"] 1/1") || !strings.HasSuffix(errors, "\n") {
					t.Errorf("stderr = %q, want a bar that is full", errors)
				}
				errors = ""
			}
			errors = strings.NewReplacer("on w1", "on w", "on w2", "on w").Replace(errors)
			errors = regexp.MustCompile(`(status|-wait) \w{8}\n`).ReplaceAllString(errors, "$1 ID\n")
			sorted := func(text string) []string { return slices.Sorted(strings.Lines(text)) }
			if status != c.status || con.Out.String() != c.stdout || !slices.Equal(sorted(errors), sorted(c.stderr)) {
				t.Errorf("scagent map %q = %d, want %d\nstdout %q\n  want %q\nstderr %q\n  want %q", c.args, status, c.status, con.Out.String(), c.stdout, errors, c.stderr)
			}
		})
	}
}
