//go:build integration

package scenarios

import (
	"strings"
	"testing"
)

func TestRetryWarnsOfMistypedColumn(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.write("table", "name,size\na,1\n")
		id := u.failedJob(1, "map -detach -header -colsep , -a table fail {name}")

		u.run(1, "retry -wait %s -- fail {name} {size.} {print} {2}", id)
		if strings.Contains(u.stderr, "isn't a column") {
			u.t.Errorf("the messages are %q, want no warning", u.stderr)
		}

		u.run(1, "retry -q -wait %s -- fail {genome}", id)
		u.wantMessage(`{genome} isn't a column, so it's left unchanged (columns: "name", "size")`)

		u.run(0, "retry -wait %s -- echo {nmae}", id)
		u.wantMessage(`{nmae} isn't a column, so it's left unchanged (columns: "name", "size")` + "\nscagent: hint: " + `did you mean the column "name"?`)
	})
}
