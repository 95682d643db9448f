package mapcmd

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/follow"
)

func TestResumeFindsShortRowsOfEarlierReleases(t *testing.T) {
	for _, c := range []struct{ name, command, log, want string }{
		{"last argument", "x {a} {b}", jobLines("x 1 2", "x 3"), ""},
		{"appended input", "x", jobLines("x 1 2", "x 3"), ""},
		{"line of this version", "x {a} {b}", jobLines("x 1 2", "x 3 ''"), ""},
		{"failed row", "-resume-failed x {a} {b}", jobLines("x 1 2", "!x 3"), "x 3 ''\n"},
		{"arguments had moved", "x {b} {a}", jobLines("x 2 1", "x 3"), "x '' 3\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			cmdtest.EnterDir(t)
			cmdtest.WriteText(t, "log", follow.JoblogHead+c.log)

			args := strings.Fields("-joblog log -resume -header -colsep , " + c.command)
			if got, _ := cmdtest.DryRunOf(t, strings.NewReader("a,b\n1,2\n3\n"), args...); got != c.want {
				t.Errorf("map runs %q, want %q", got, c.want)
			}
		})
	}
}
