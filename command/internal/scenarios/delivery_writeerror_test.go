//go:build integration

package scenarios

import (
	"strings"
	"testing"
)

func TestWriteErrorNamesResultAndNoTemporaryFile(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.makeEmpty("result/in-the-way")
		for _, line := range []string{"submit -out result ok", "map -out {} ok ::: result"} {
			u.run(125, "%s", line)
			if !strings.Contains(u.stderr, "write result: ") || strings.Contains(u.stderr, ".scagent-") {
				u.t.Errorf("%s says %q, want an error that names only the result", line, u.stderr)
			}
		}
	})
}
