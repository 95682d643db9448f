//go:build integration

package scenarios

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
)

func TestListsNameRoundsAsRetryPrintsThem(t *testing.T) {
	for _, line := range []string{"submit -detach fail", "submit -detach -all fail-on w2 x", "map -detach fail-on b ::: a b"} {
		t.Run(line, func(t *testing.T) {
			asRetryUser(t, func(u *retryUser) {
				status := 1 // of several tasks
				if line == "submit -detach fail" {
					status = 3
				}
				id := u.failedJob(status, line)
				first := u.run(0, "retry %s", id)
				u.run(status, "wait %s", id)
				second := u.run(0, "retry %s -- slow", id)
				want := first + " " + second

				for _, list := range []string{"tasks", "tasks -state queued,running"} {
					table := u.run(0, "%s", list)
					if strings.Count(table, "\n") != 1 || !strings.HasSuffix(table, "retried as "+want) {
						u.t.Errorf("%s prints %q, want one row that ends with %s", list, table, want)
					}
				}

				var listed []api.TaskStatus
				if err := json.Unmarshal([]byte(u.run(0, "tasks -json")), &listed); err != nil {
					u.t.Fatal(err)
				}
				listed = slices.DeleteFunc(listed, func(k api.TaskStatus) bool { return k.Rounds == nil })
				if len(listed) != 1 || fmt.Sprint(listed[0].Rounds) != "["+want+"]" {
					u.t.Errorf("the tasks with rounds are %+v, want one with %s", listed, want)
				}
			})
		})
	}
}

func TestResultsKeepOrderOfInputsAfterRetries(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		id := u.failedJob(3, "map -detach fail-on a b d ::: a b c d e")
		u.run(1, "wait %s", u.run(0, "retry %s -- fail-on b {}", id))
		u.run(0, "wait %s", u.run(0, "retry %s -- echo {}", id))

		for _, command := range []string{"logs", "logs -f"} {
			order := ""
			for line := range strings.SplitSeq(u.run(0, "%s %s", command, id), "\n") {
				order += line[len(line)-1:]
			}
			u.wantText("the order of "+command, order, "abcde")
		}

		order := ""
		for line := range strings.Lines(u.run(0, "wait -json %s", id)) {
			var result api.TaskStatus
			if err := json.Unmarshal([]byte(line), &result); err != nil {
				u.t.Fatal(err)
			}
			order += result.Input
		}
		u.wantText("the order of wait", order, "abcde")
	})
}

func TestLogsKeepOrderOfWorkersAfterRetry(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		id := u.failedJob(1, "submit -detach -all fail-on w1 x")
		u.run(0, "wait %s", u.run(0, "retry %s -- echo mended", id))

		u.wantText("logs", u.run(0, "logs -no-prefix %s", id), "w1 mended\nw2 w1 x")
	})
}
