//go:build integration

package scenarios

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/apitest"
)

func TestFileHintAppearsOncePerJob(t *testing.T) {
	script := func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		switch a.Task.Argv[1] {
		case "prints":
			io.WriteString(a.Stdout, "result\n")
			return tasks.Outcome{}
		case "strays":
			return tasks.Outcome{Cause: &tasks.Cause{StrayFile: "../out.csv"}}
		case "fails":
			return tasks.Outcome{Code: tasks.Exit, Exit: 1, Cause: &tasks.Cause{MissingOutputDir: "small"}}
		}

		time.Sleep(time.Second)
		return tasks.Outcome{Cause: &tasks.Cause{DiscardedFile: "a.gz"}}
	}

	synctest.Test(t, func(t *testing.T) {
		u := &retryUser{t: t, backend: apitest.NewDurable(t, script)}
		want := func(line string, status int, word string, times int) {
			t.Helper()
			stdout := u.run(status, "%s", line)
			if strings.Count(stdout+u.stderr, word) != times {
				t.Errorf("%s prints %q and %q; want %s %d times", line, stdout, u.stderr, word, times)
			}
		}

		want("submit x a", 0, "a.gz", 1)
		want("map x ::: a b c", 0, "a.gz", 1)
		want("map -q x ::: a", 0, "a.gz", 0)
		want("map x ::: prints a", 0, "a.gz", 1)
		want("map x ::: fails fails", 2, "-relative", 1)
		want("map x ::: strays strays", 0, "../out.csv", 1)
		want("submit x strays", 0, "-project-root", 1)

		for _, line := range []string{"submit -detach x a", "map -detach x ::: a b c"} {
			id := u.run(0, "%s", line)
			want("wait "+id, 0, "a.gz", 1)
			want("attach "+id, 0, "a.gz", 1)
			want("status "+id, 0, "a.gz", 1)
			want("fetch "+id, 1, "a.gz", 1)
		}
	})
}
