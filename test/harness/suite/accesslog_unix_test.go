//go:build unix

package suite

import "testing"

func TestAccessLogKeepsWhatAffectsTheCache(t *testing.T) {
	const log = accessLogHeader + `getenv HOME
open testdata/golden
stat /tmp/state/journal
getenv HOME
chdir /tmp/project
open testdata/other
stat /real/README.md
chdir /link/tasks
open testdata/golden
open ../go.mod
`
	const want = accessLogHeader + `getenv HOME
open /link/tasks/testdata/golden
chdir /tmp/project
stat /real/README.md
chdir /link/tasks
open /link/go.mod
`
	if got := relevantAccesses(log, "/link/tasks", "/link", "/real"); got != want {
		t.Errorf("the short log is\n%s\nwant\n%s", got, want)
	}
}
