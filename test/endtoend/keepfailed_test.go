//go:build integration && linux

package endtoend

import (
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestPrintedLineEntersFailedTaskOfEachKind(t *testing.T) {
	suite.Long(t)
	need(t, "git", "python3")
	pool := newExamplePool(t, nil)

	got := pool.script(openDir(t), []string{
		`fail() { enter=$( (scagent "$1" -keep-failed 1h "${@:2}" 2>&1 || true) | tee /dev/stderr | sed -n 's/.*inspect it with: //p'); }`,

		`fail submit -timeout 3s -env A=timeout -- sleep 1000`,
		`$enter -- printenv A`,

		`fail map -setup 'echo setup >made' -out big -shell 'seq {} >big; exit 1' ::: 500000`,
		`$enter -- cat made`,
		`$enter -- cat big | cmp - 1/big.failed`,

		`git init -q repo; git -C repo -c user.name=a -c user.email=a@b commit -q --allow-empty -m git`,
		`fail submit -git "file://$PWD/repo" -- false`,
		`$enter -- git log --format=%s`,

		`echo 'def f(): open("log", "w").write("call\n"); 1/0' >call.py`,
		`fail submit -py call.py:f`,
		`$enter -- cat log`,

		`echo load >load.py`,
		`fail submit -py load.py:f`,
		`$enter -- cat load.py`,

		`scagent cache -clear -all >&2`,
		`$enter -- true || echo gone`,
	})

	if want := "timeout\nsetup\ngit\ncall\nload\ngone\n"; got != want {
		t.Errorf("the commands print %q, want %q", got, want)
	}
}
