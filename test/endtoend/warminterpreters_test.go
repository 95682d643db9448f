//go:build integration && linux

package endtoend

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

const countingPython = `
calls = 0

def count(name):
    global calls
    calls += 1
    return [calls, open(name).read()]

def repeat(n):
    return "x" * n
`

func TestFunctionsRunInWarmInterpreters(t *testing.T) {
	suite.Long(t)
	suite.Needs(t, "python3")
	suite.Needs(t, "node")

	t.Parallel()
	master, _ := workers(t, 1)
	l := master.host.lab
	python := l.file("f.py", countingPython)
	node := l.file("f.mjs", "let sum = 0; export default async n => sum += n")

	master.call("map", "-j", "1", "-py", python+":count", "-in", "{}:{/}", "{/}", ":::", l.file("a", "A"), l.file("b", "B")).
		want(t, 0, "[1,\"A\"]\n[2,\"B\"]\n")
	master.call("map", "-j", "1", "-node", node, ":::", "1", "2").want(t, 0, "1\n3\n")

	large := `"` + strings.Repeat("x", 600_000) + "\"\n"
	master.call("map", "-py", python+":repeat", ":::", "600000").want(t, 0, large)
	master.call("submit", "-py", python+":absent").complains(t, 1, "absent")
}

func TestClearedCacheRepeatsSetupOfWarmInterpreter(t *testing.T) {
	suite.Needs(t, "python3")

	t.Parallel()
	master, _ := workers(t, 1)
	python := master.host.lab.file("f.py", countingPython)
	args := []string{"-q", "-setup", "cat /proc/sys/kernel/random/uuid >made", "-py", python + ":count", `"made"`}

	before := master.call("submit", args...).stdout
	master.call("cache", "-clear", "-all", "-q").want(t, 0, "")
	after := master.call("submit", args...).stdout

	if !strings.HasPrefix(after, "[1,") || after == before {
		t.Errorf("the calls return %q and %q, want a new process in a new setup", before, after)
	}
}
