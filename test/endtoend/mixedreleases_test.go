//go:build integration && linux

package endtoend

import (
	"os/exec"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// firstRolling is the first release whose agents form a pool with those of later ones.
const firstRolling = "78c09cb"

// buildCommit builds the program of an earlier commit, and returns its path.
func buildCommit(t *testing.T, commit string) string {
	if exec.Command("git", "cat-file", "-e", commit+"^{commit}").Run() != nil {
		t.Skipf("the history of the repository ends before %s", commit)
	}
	dir := t.TempDir()
	build := exec.Command("../tools/build.sh", dir+"/old", commit)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", commit, err, out)
	}
	return dir + "/old"
}

// An agent of firstRolling and a current one form a pool, as during an upgrade.
func TestOldAndNewAgentsFormPool(t *testing.T) {
	suite.Long(t)
	old := buildCommit(t, firstRolling)
	l := newLab(t).open()
	for _, secret := range []string{"", l.file("secret", "")} {
		hosts, flags := l.hosts(2), []string{}
		if secret != "" {
			l.remove("secret")
			hosts[0].scagent("secret", "new", "-secret-file", secret).ok(t)
			flags = []string{"-secret-file", secret}
		}
		now := hosts[0].agent(append(flags, "-name", "now")...)
		before := &agent{process: start(t, hosts[1].Command(append([]string{old, "agent", "-name", "before"}, flags...)...)), host: hosts[1]}
		before.up()
		assemble(t, patience, now, before)
		for _, to := range [][2]*agent{{now, before}, {before, now}} {
			text := to[0].call("submit", "-on", to[1].name, "-in", l.file("in", "text\n"), "-out", "out", "-out-dir", l.dir, "-shell", "cat in; cp in out").ok(t)
			if text != "text\n" || len(l.read("out")) != 1 {
				t.Errorf("a task from %s to %s: %q", to[0].name, to[1].name, text)
			}
			l.remove("out")
		}
		checkCommandsWithOldAgent(t, before)
		checkOldWorkerIsNamed(t, now)
		for _, a := range []*agent{now, before} {
			a.kill()
			a.await()
		}
	}
}

// checkCommandsWithOldAgent runs the current command on the host of an agent of firstRolling.
func checkCommandsWithOldAgent(t *testing.T, old *agent) {
	old.call("map", "-k", "echo", "{1}", "{2}", ":::", "red", "blue", ":::", "S").want(t, 0, "red S\nblue S\n")
	old.call("map", "-array", "7-7", "echo", "{}").want(t, 0, "7\n")
	old.call("map", "-shell", "echo {}", ":::", "a;b").want(t, 0, "a;b\n")

	const remedy = "hint: upgrade and restart"
	old.call("map", "-on", "{}", "true", ":::", old.name).complains(t, 125, "-on with a replacement string", remedy)
	old.call("map", "-detach", "true", ":::", "a").complains(t, 125, "-detach of map", remedy)
	old.call("submit", "-slots", "0", "true").complains(t, 125, "-slots 0", remedy)
	old.call("submit", "-setup", "true", "true").complains(t, 125, "-setup", remedy)
	old.call("keep").complains(t, 1, "keep", remedy)
}

// checkOldWorkerIsNamed submits tasks to a current agent, for which the worker "before" is too old.
func checkOldWorkerIsNamed(t *testing.T, current *agent) {
	for _, option := range [][]string{{"-slots", "0"}, {"-setup", "true"}} {
		args := append(option, "-all", "-expect", "all", "-wait-workers", "0s", "true")
		current.call("submit", args...).complains(t, 125, "before is too old for")
	}
}
