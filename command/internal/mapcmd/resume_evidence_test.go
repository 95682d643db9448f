package mapcmd

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/follow"
)

func TestResumeSkipsOnlyInputsThatTheLogShows(t *testing.T) {
	numbers := jobLines("test 11 != 12", "!test 12 != 12", "test 13 != 12")
	names := jobLines("test data1 != data2", "!test data2 != data2", "test data3 != data2")
	pairs := jobLines("test a != b; : 1", "!test b != b; : 1")
	stems := jobLines("test a != b", "!test b != b")
	const one, two = "skipped 1 input that was run", "skipped 2 inputs that were run"

	for _, c := range []struct{ name, log, args, want, said string }{
		{"ends of numbers", numbers, "-resume-failed x ::: 1 2 3", "1|2|3|", ""},
		{"ends of numbers with -resume", numbers, "-resume x ::: 1 2 3", "1|2|3|", ""},
		{"same numbers", numbers, "-resume-failed x ::: 11 12 13", "12|", two},
		{"ends of names", names, "-resume-failed x ::: 1 2 3", "1|2|3|", ""},
		{"same names", names, "-resume-failed x ::: data1 data2 data3", "data2|", two},
		{"both commands add the same text", names, "-resume-failed x data{} ::: 1 2 3", "data2|", two},
		{"another second source", pairs, "-resume-failed x {} ::: a b ::: 2", "a 2|b 2|", ""},
		{"same second source", pairs, "-resume-failed x {} ::: a b ::: 1", "b 1|", one},
		{"directory that the log lacks", stems, "-resume-failed x ::: feb/a.x feb/b.x", "feb/a.x|feb/b.x|", ""},
		{"both commands use the same part", stems, "-resume-failed x {/.} {#} ::: jan/a.x jan/b.x", "b 2|", one},
		{"other inputs", stems, "-resume-failed x ::: y z", "y|z|", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			cmdtest.EnterDir(t)
			cmdtest.WriteText(t, "log", follow.JoblogHead+c.log)

			out, said := cmdtest.DryRunOf(t, nil, strings.Fields("-joblog log "+c.args)...)

			if got := strings.NewReplacer("\nx ", "|", "\n", "|").Replace(strings.TrimPrefix(out, "x ")); got != c.want {
				t.Errorf("map runs %s, want %s", got, c.want)
			}
			cmdtest.WantMessage(t, said, c.said)
		})
	}
}
