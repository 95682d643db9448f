package mapcmd

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/follow"
)

func TestResumeFailedWithAnotherCommand(t *testing.T) {
	const another = "run with a different command"
	script := func(text string, inputs ...string) []string {
		return append([]string{"sh", "-c", text, ":::"}, inputs...)
	}
	tests := jobLines("sh -c 'test a != b'", "!sh -c 'test b != b'", "sh -c 'test c != b'")

	for _, c := range []struct {
		name, log  string
		args       []string
		want, said string
	}{
		{"another command keeps the numbers", tests, append([]string{"env", "N={#}"}, script("new {}", "a", "b", "c")...), "env N=2 sh -c 'new b'|", another},
		{"another script of the same shell", tests, script("new {}", "a", "b", "c"), "sh -c 'new b'|", another},
		{"longer list", tests, script("new {}", "a", "b", "c", "d"), "sh -c 'new b'|sh -c 'new d'|", another},
		{"other inputs", tests, script("new {}", "b", "y"), "sh -c 'new b'|sh -c 'new y'|", "task 1 was logged with a different command or input"},
		{"shortened script", jobLines("sh -c 'echo a; test a != b'", "!sh -c 'echo b; test b != b'"), script("echo {}", "a", "b"), "sh -c 'echo b'|", another},
		{"another program in the same word", jobLines("./old-a", "!./old-b"), []string{"./new-{}", ":::", "a", "b"}, "./new-b|", another},
		{"input twice in a word", jobLines("sh -c 'cp in/a.c out/a.o'", "!sh -c 'cp in/b.c out/b.o'"), []string{"x", ":::", "a.c", "b.c"}, "x b.c|", another},
		{"inputs with blanks", jobLines("sh -c 'old a b'", "!sh -c 'old c'"), script("new {}", "a b", "c"), "sh -c 'new c'|", another},
		{"one of two columns", jobLines("sh -c 'old a a'", "!sh -c 'old b b'"), append([]string{"-colsep", ","}, script("new {1}", "a,x", "b,y")...), "sh -c 'new b'|", another},
		{"a column that the log lacks", jobLines("sh -c 'old a a'", "!sh -c 'old b b'"), append([]string{"-colsep", ","}, script("new {2}", "a,x", "b,y")...), "sh -c 'new x'|sh -c 'new y'|", "task 1 was logged"},
		{"third command", tests + "2\tw\t1.0\t0.1\t0\t0\t0\t0\tsh -c 'second b'\n", script("new {}", "a", "b", "c"), "", another},
		{"same command, other directory", jobLines("x old/a", "!x old/b"), []string{"x", ":::", "a", "b"}, "x a|x b|", ""},
		{"same script, other directory", jobLines("run 'x old/a'", "!run 'x old/b'"), []string{"run", "x {}", ":::", "a", "b"}, "run 'x a'|run 'x b'|", ""},
		{"last group has grown", jobLines("sh -c 'x a b'", "sh -c 'x c'"), append([]string{"-N", "2"}, script("x {}", "a", "b", "c", "d")...), "sh -c 'x c d'|", "task 2 was logged"},
	} {
		t.Run(c.name, func(t *testing.T) {
			cmdtest.EnterDir(t)
			cmdtest.WriteText(t, "log", follow.JoblogHead+c.log)

			out, said := cmdtest.DryRunOf(t, nil, append([]string{"-joblog", "log", "-resume-failed"}, c.args...)...)

			if got := strings.ReplaceAll(out, "\n", "|"); got != c.want {
				t.Errorf("map runs %s, want %s", got, c.want)
			}
			cmdtest.WantMessage(t, said, c.said)
		})
	}
}
