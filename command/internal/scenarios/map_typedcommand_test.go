//go:build integration

package scenarios

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/apitest"
)

// wantCommand checks the command of a run.
func (l *fetchLab) wantCommand(run, want string) {
	l.t.Helper()
	id, err := tasks.ParseID(strings.TrimSpace(run))
	if err != nil {
		l.t.Fatal(err)
	}
	if s, _, err := l.Overview(id); s.Line != want {
		l.t.Errorf("the command is %q, %v; want %q", s.Line, err, want)
	}
}

func TestMapShowsCommandAsTyped(t *testing.T) {
	l := newDurableLab(t, func(**apitest.Backend) apitest.Run { return fileScript })
	for want, args := range map[string][]string{
		"echo -level 1 part{}.mp4 {/.}": {"echo", "-level", "1", "part{}.mp4", "{/.}"},
		"echo 'a {}' '{a,b}' '{1..3}'":  {"echo", "a {}", "{a,b}", "{1..3}"},
		"echo 1 X":                      {"-I", "X", "echo", "1", "X"},
		"gzip -1":                       {"gzip", "-1"},
		"head -n 1 {} | wc":             {"-shell", "head -n 1 {} | wc"},
		"(a, b) => a + b 1 {}":          {"-js", "(a, b) => a + b", "1", "{}"},
		"resize {} 1":                   {"-func", "resize", "{}", "1"},
	} {
		args = append(append([]string{"map", "-q", "-detach"}, args...), ":::", "1", "2")
		l.wantCommand(l.call(0, "", args...), want)
	}
}

func TestRetryKeepsOrReplacesTypedCommand(t *testing.T) {
	l := newDurableLab(t, func(**apitest.Backend) apitest.Run { return fileScript })
	l.call(1, "", "map", "good", "bad", "{.}", ":::", "bad")
	run := l.Tasks(tasks.ID{}, nil, 1)[0].Run.String()
	l.wantCommand(run, "good bad {.}")

	again := strings.TrimSpace(l.call(0, "", "retry", run))
	l.wantCommand(again, "good bad {.}")

	l.call(1, "", "wait", again)
	l.wantCommand(l.call(0, "", "retry", again, "--", "better", "bad", "{/}"), "better bad {/}")
}
