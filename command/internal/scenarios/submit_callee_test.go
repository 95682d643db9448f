//go:build integration

package scenarios

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/apitest"
)

// newCalleeLab returns an agent whose workers describe each call. The function "broken" fails until its file says "fixed".
func newCalleeLab(t *testing.T) *cmdtest.ResultLab {
	l := &cmdtest.ResultLab{T: t}
	l.Backend = apitest.NewDurable(t, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		task := a.Task
		if task.Callee == nil {
			return cmdtest.Script(ctx, a)
		}

		text := fmt.Sprintf("%s %s%s %s", task.Kind, task.Line(), task.Args, describeFiles(l, task.Inputs, task.Tree))
		if s := task.Setup; s != nil && s.Apart {
			text += fmt.Sprint(" setup ", describeFiles(l, s.Inputs, s.Tree))
		}
		if c := task.Callee; len(c.OwnInputs)+len(c.OwnEnv) > 0 {
			text += fmt.Sprint(" own ", c.OwnInputs, c.OwnEnv)
		}
		if task.Name == "broken" && !strings.Contains(text, "fixed") {
			return tasks.Outcome{Code: tasks.Failed, Text: "ValueError"}
		}

		fmt.Fprintln(a.Stdout, strings.TrimSpace(text+" "+task.URL+task.Interpreter))
		return tasks.Outcome{Value: []byte("7"), Encoding: tasks.JSON}
	})

	l.Addr = cmdtest.Serve(t, server.NewHandler(l, server.Options{}))
	cmdtest.EnterDir(t, "lock", "a", "f.py", "f.js", "src/m.py")
	return l
}

func TestFunctionTravelsWithItsFile(t *testing.T) {
	l := newCalleeLab(t)

	for _, c := range []struct{ line, want string }{
		{"submit -py f.py:g 1 {}", "python f.py:g[1 {}] [f.py]"},
		{"submit -node f.js", "node f.js[] [f.js]"},
		{"submit -py src/m.py:g", "python m.py:g[] [m.py=src/m.py]"},
		{"submit -py src/m.py:g -in src", "python src/m.py:g[] [src/m.py]"},
		{"submit -py src/m.py:g -in src -exclude *.py -setup make", "python src/m.py:g[] [src/m.py] setup []"},
		{"submit -py f.py:g -setup make -in lock", "python f.py:g[] [f.py] setup [lock]"},
		{"submit -py f.py:g -setup make -in f.py", "python f.py:g[] [f.py]"},
		{"submit -py f.py:g -setup make -setup-in lock -in a", "python f.py:g[] [a f.py] setup [lock]"},
		{"submit -py lib/r.py:g -git u/r", "python lib/r.py:g[] [] u/r"},
		{"map -py f.py:g -interpreter pypy ::: 9007199254740993", "python f.py:g[9007199254740993] [f.py] pypy"},
		{"map -node f.js:g ::: 9007199254740993", `node f.js:g["9007199254740993"] [f.js]`},
		{"map -py f.py:g -text ::: 1", `python f.py:g["1"] [f.py]`},
		{"map -py f.py:g -in {} -env N={} -env M=1 -in lock ::: a", `python f.py:g["a"] [a f.py lock] own [a] [N]`},
		{"map -py f.py:g -in {} -setup make -in lock ::: a", `python f.py:g["a"] [a f.py] setup [lock] own [a] []`},
		{"map -py f.py:g -in {}:. ::: src", `python f.py:g["src"] [f.py m.py=src/m.py] own [m.py] []`},
	} {
		if got, _ := l.RunLine(c.line, 0); got != c.want+"\n7" {
			t.Errorf("%s prints %q, want %q and the result", c.line, got, c.want)
		}
	}
}

func TestBadFunctionIsOneError(t *testing.T) {
	l := newCalleeLab(t)

	for line, want := range map[string]string{
		"submit -py f.py":                    "expected FILE:FUNCTION",
		"submit -node :g":                    "expected FILE or FILE:EXPORT",
		"submit -py no.py:g":                 `file "no.py" doesn't exist`,
		"submit -py src:g":                   "isn't a regular file",
		"submit -py f.py:g word":             "isn't valid JSON",
		"submit -py f.py:g -node f.js":       "can't be used together",
		"submit -py f.py:g -in a:f.py":       "both be uploaded as f.py",
		"submit -py f.py:g -stdin":           "-stdin can't be used with -py",
		"map -py f.py:g -dir /{} ::: a":      "-dir can't be used with -py",
		"map -node f.js -checkpoint c ::: a": "-checkpoint can't be used with -node",
	} {
		if _, said := l.RunLine(line, 125); !strings.Contains(said, want) || countMessages(said) != 1 {
			t.Errorf("%s says %q, want one error with %q", line, said, want)
		}
	}
}

func TestRetryChangesFunction(t *testing.T) {
	for change, want := range map[string]string{
		"-in f.py ID":        "[f.py=fixed] setup [lock]",
		"ID -- echo command": "command",
	} {
		l := newCalleeLab(t)
		id, _ := l.RunLine("map -detach -py f.py:broken -setup make -in lock ::: 1", 0)
		l.RunLine("wait "+id, 1)

		cmdtest.WriteText(t, "f.py", "fixed")
		l.RunLine("retry "+strings.Replace(change, "ID", id, 1), 0)
		l.RunLine("wait "+id, 0)

		if got, _ := l.RunLine("logs "+id, 0); !strings.Contains(got, want) {
			t.Errorf("after retry %s, the log is %q, want %q", change, got, want)
		}
	}
}

func TestMapWarnsOnceOfAConvertedInput(t *testing.T) {
	l := newCalleeLab(t)

	for inputs, want := range map[string]string{
		"::: 40213e5 40213e6":     "input 40213e5 ",
		"::: 1234567 a41c09f":     "input 1234567 ",
		"::: word null true":      "input null ",
		"::: 3.9 3.10":            "input 3.10 ",
		"::: 1 1.0 0.50 1e-3 1e6": "",
		"::: a b ::: 1 2":         "",
		"-text ::: a 40213e5":     "",
	} {
		_, said := l.RunLine("map -py f.py:g "+inputs, 0)

		wantWarnings := min(1, len(want))
		if !strings.Contains(said, want) || strings.Count(said, "add -text") != wantWarnings {
			t.Errorf("%s says %q, want %d warnings with %q", inputs, said, wantWarnings, want)
		}
	}
}

func TestMapWarnsOnceOfAnInputThatIsBrokenJSON(t *testing.T) {
	l := newCalleeLab(t)

	for args, want := range map[string]string{
		"-py f.py:g ::: {} {a} [b":           `input 2 ("{a}") isn't valid JSON`,
		"-q -node f.js ::: [1,":              "unexpected end of JSON input",
		"-q -detach -py f.py:g ::: [NaN]":    `input 1 ("[NaN]")`,
		"-py f.py:g ::: a ::: [b":            `input 1 ("[b")`,
		"-py f.py:g -text ::: [NaN]":         "",
		"-py f.py:g ::: a[ [1] {}":           "",
		"-py f.py:g -colsep , {1} ::: a,[b]": "",
	} {
		_, said := l.RunLine("map "+args, 0)

		wantWarnings := min(1, len(want))
		if !strings.Contains(said, want) || strings.Count(said, "isn't valid JSON") != wantWarnings {
			t.Errorf("map %s says %q, want %d warnings with %q", args, said, wantWarnings, want)
		}
	}
}

func TestSubmitRejectsAnArgumentThatIsBrokenJSON(t *testing.T) {
	l := newCalleeLab(t)

	for _, function := range []string{"-py f.py:g", "-node f.js", "-func f", "-js x=>x"} {
		if _, said := l.RunLine("submit -q "+function+" [NaN]", 125); !strings.Contains(said, `("[NaN]") isn't valid JSON`) {
			t.Errorf("submit %s says %q, want that the argument is not JSON", function, said)
		}
	}
}
