//go:build integration && linux

package endtoend

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/test/harness/suite"
)

// The gate runs this long test in a step of its own, because the release must be built first.
func TestWithLastRelease(t *testing.T) {
	suite.Long(t)
	need(t, "git")
	old, current := buildCommit(t, lastRelease(t)), binary(t)

	for name, test := range map[string]func(*mixedLab){
		"both versions share a pool":           func(l *mixedLab) { l.checkPool(old, current) },
		"an old worker takes over a pipe":      func(l *mixedLab) { l.checkPipe(old, current) },
		"old keepers succeed a current leader": func(l *mixedLab) { l.checkKeepers(current, old) },
		"current keepers succeed an old one":   func(l *mixedLab) { l.checkKeepers(old, current) },
		"keepers are upgraded while jobs run":  func(l *mixedLab) { l.checkRollingUpgrade(old, current) },
		"Python calls keep their variables":    func(l *mixedLab) { l.checkVariablesOfCalls(old, current) },
		"jobs survive an upgrade":              func(l *mixedLab) { l.checkRestarts(old, current) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newMixedLab(t))
		})
	}
}

// tooOldRelease is release 11.
const tooOldRelease = "b8f5c285"

func TestAgentThatIsTooOldIsRefused(t *testing.T) {
	suite.Long(t)
	need(t, "git")
	l := newMixedLab(t)
	old := l.install(buildCommit(t, tooOldRelease), l.all[0], "old")
	current := l.install(binary(t), l.all[1], "current")
	assemble(t, patience, old.agent, current.agent)

	const refusal = "the scagent on old is too old"
	eventually(t, patience, "the log names the old agent", func() (bool, any) {
		return strings.Contains(current.err.String(), refusal), current.err
	})
	current.run("submit", "-all", "-shell", "echo $SCAGENT_NODE").want(t, 0, "current: current\n")
	if r := current.run("doctor"); r.status == 0 || !strings.Contains(r.stdout, "too old for this pool") {
		t.Errorf("%v\nwant a finding about the old agent", r)
	}

	for want, results := range map[string][]*result{
		"too old for this pool": {current.run("submit", "-on", "old", "true")},
		refusal: {
			old.run("submit", "-on", "current", "true"),
			current.run("keep", "old"),
			installation{old.agent, current.program}.run("submit", "true"),
		},
	} {
		for _, r := range results {
			if r.status == 0 || !strings.Contains(r.stderr, want) {
				t.Errorf("%v\nwant a failure with %q", r, want)
			}
		}
	}

	if removal := decode[api.Removal](t, current.run("remove", "-yes", "-json", "old").ok(t)); !removal.Removed[0].Outdated {
		t.Errorf("the removed host is %+v, want it outdated", removal.Removed[0])
	}
}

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

func lastRelease(t *testing.T) string {
	list, err := os.ReadFile("../releases.txt")
	if err != nil {
		t.Fatal(err)
	}

	commits := strings.Fields(string(list))
	return commits[len(commits)-1]
}

// mixedLab has three hosts for a secured pool, whose agents are of any version.
type mixedLab struct {
	*lab
	all    []*host
	secret string
}

func newMixedLab(t *testing.T) *mixedLab {
	l := &mixedLab{lab: newLab(t)}
	l.all = l.hosts(3)
	l.secret = filepath.Join(l.dir, "secret")
	l.all[0].scagent("secret", "new", "-secret-file", l.secret).ok(t)
	l.file("in", "input\n")
	return l
}

// installation is an agent, and the program that gives commands to it.
type installation struct {
	*agent
	program string
}

// install starts an agent. A later agent of the same name gets its state directory.
func (l *mixedLab) install(program string, h *host, name string) installation {
	cmd := h.Command(program, "agent", "-name", name, "-secret-file", l.secret, "-state-dir", filepath.Join(l.dir, name))
	a := &agent{process: start(l.t, cmd), host: h}
	l.t.Cleanup(func() {
		if l.t.Failed() {
			l.t.Logf("the agent %s of %s wrote:\n%s", name, program, a.err)
		}
	})
	return installation{a.up(), program}
}

func (i installation) run(command string, args ...string) *result {
	t := i.host.lab.t
	t.Helper()
	return start(t, i.host.Command(append([]string{i.program, command, "-addr", "unix://" + i.socket}, args...)...)).await()
}

// detach submits a job, and returns its id.
func (i installation) detach(command string, args ...string) string {
	t := i.host.lab.t
	t.Helper()
	return strings.TrimSpace(i.run(command, append([]string{"-detach"}, args...)...).ok(t))
}

// checkPool sends tasks with files and a setup in both directions, with the commands of both versions.
func (l *mixedLab) checkPool(old, current string) {
	a, b := l.install(old, l.all[0], "old"), l.install(current, l.all[1], "current")
	assemble(l.t, patience, a.agent, b.agent)

	for _, program := range []string{old, current} {
		for _, way := range [][2]*agent{{a.agent, b.agent}, {b.agent, a.agent}} {
			from := installation{way[0], program}
			from.run("map", "-k", "-on", way[1].name, "-setup-in", l.dir+"/in:in", "-setup", "cp in made",
				"-out", "{}.txt", "-out-dir", l.dir, "-shell", "cp made {}.txt; echo {} $SCAGENT_NODE", ":::", "a").
				want(l.t, 0, "a "+way[1].name+"\n")

			l.wantInputIn("a.txt")
		}
	}
}

// checkPipe reads blocks while the pool has only a current worker, and then leaves them to an old one.
func (l *mixedLab) checkPipe(old, current string) {
	master := l.install(current, l.all[0], "current")

	cmd := master.host.Command(current, "map", "-addr", "unix://"+master.socket, "-pipe", "-k", "-block", "200k",
		"-shell", "[ $SCAGENT_NODE = old ] || sleep 9999; cat")
	text := strings.Repeat("a line of the input\n", 40_000)
	cmd.Stdin = strings.NewReader(text)
	pipe := start(l.t, cmd)

	eventually(l.t, patience, "a task runs", func() (bool, any) {
		list := master.run("tasks").ok(l.t)
		return strings.Contains(list, "running"), list
	})

	assemble(l.t, patience, master.agent, l.install(old, l.all[1], "old").agent)
	master.run("available", "-now", "off").ok(l.t)
	if got := pipe.await().ok(l.t); got != text {
		l.t.Errorf("the output has %d bytes, and differs from the %d of the input", len(got), len(text))
	}
}

// checkVariablesOfCalls submits Python calls that inherit a variable, which an old worker would ignore.
func (l *mixedLab) checkVariablesOfCalls(old, current string) {
	need(l.t, "python3")
	a, b := l.install(old, l.all[0], "old"), l.install(current, l.all[1], "current")
	assemble(l.t, patience, a.agent, b.agent)

	project := l.t.TempDir()
	if err := os.WriteFile(project+"/mode.py", []byte("import os\ndef get(*_): return os.getenv('MODE')\n"), 0o644); err != nil {
		l.t.Fatal(err)
	}
	call := func(through installation, command string, args ...string) *result {
		line := []string{"env", "-C", project, "MODE=fast", current, command, "-addr", "unix://" + through.socket, "-project", "-py", "mode.py:get"}
		return start(l.t, through.host.Command(append(line, args...)...)).await()
	}

	if got := call(b, "submit").ok(l.t); !strings.Contains(got, "fast") {
		l.t.Errorf("the call returns %q, want the value of MODE", got)
	}

	b.run("keep", "old").ok(l.t)
	l.awaitLeader(b, "old")
	for _, r := range []*result{call(a, "submit"), call(b, "submit", "-detach"), call(b, "map", "-detach", ":::", "1", "2")} {
		if want := "on old is too old for Python calls"; r.status == 0 || !strings.Contains(r.stderr, want) {
			l.t.Errorf("%v\nwant a failure with %q", r, want)
		}
	}
	call(b, "submit", "-detach", "-inherit-env=false").ok(l.t)
}

// checkKeepers loses a leader that has accepted jobs. The two keepers of the other version must finish them.
func (l *mixedLab) checkKeepers(leader, followers string) {
	first := l.install(leader, l.all[0], "k1")
	second := l.install(followers, l.all[1], "k2")
	third := l.install(followers, l.all[2], "k3")
	assemble(l.t, patience, first.agent, second.agent, third.agent)

	// The only keeper leads, and stays the leader when others are added.
	first.run("keep", "k1").ok(l.t)
	first.run("keep", "k1", "k2", "k3").ok(l.t)
	l.awaitLeader(first, "k1")
	jobs := l.storeJobs(first)

	first.kill()
	l.awaitLeader(second, "k2", "k3")
	l.finishJobs(second, jobs)
}

// checkRollingUpgrade replaces each of three keepers in turn, while the tasks of a job run on all of them.
func (l *mixedLab) checkRollingUpgrade(old, current string) {
	names := []string{"k1", "k2", "k3"}
	var keepers []installation
	for i, name := range names {
		keepers = append(keepers, l.install(old, l.all[i], name))
	}
	assemble(l.t, patience, keepers[0].agent, keepers[1].agent, keepers[2].agent)
	keepers[0].run("keep", names...).ok(l.t)
	l.awaitLeader(keepers[0], names...)

	// No task ends before the last host is upgraded.
	stored := l.storeJobs(keepers[0])
	gated := fmt.Sprintf("until [ -e %s/upgraded ]; do sleep 0.1; done; echo {}", l.dir)
	running := []string{keepers[0].detach("map", "-attempts", "9", "-shell", gated, ":::", "a", "b", "c")}

	for i, name := range names {
		keepers[i].signal(syscall.SIGTERM)
		keepers[i].await().ok(l.t)
		keepers[i] = l.install(current, l.all[i], name)
		l.awaitLeader(keepers[i], names...)

		asked := keepers[(i+1)%len(names)]
		running = append(running, asked.detach("map", "-attempts", "9", "-shell", gated, ":::", "a", "b", "c"))
	}

	l.file("upgraded", "")
	for _, id := range running {
		keepers[0].run("wait", id).ok(l.t)
		keepers[0].run("logs", id).want(l.t, 0, "a: a\nb: b\nc: c\n")
	}
	l.finishJobs(keepers[2], stored)
}

// awaitLeader waits until one of some keepers leads, and the pool answers.
func (l *mixedLab) awaitLeader(asked installation, names ...string) {
	eventually(l.t, patience, "the leader is "+strings.Join(names, " or "), func() (bool, any) {
		r := asked.run("keep", "-json")
		if r.stdout == "" {
			return false, r
		}

		keepers := decode[api.Keepers](l.t, r.stdout)
		for _, k := range keepers.Keepers {
			if k.State == api.KeeperLeader {
				return keepers.Running && slices.Contains(names, k.Name), r
			}
		}
		return false, r
	})
}

// checkRestarts starts the programs in turn on one state directory. Each finishes the jobs of the one before.
func (l *mixedLab) checkRestarts(programs ...string) {
	running := l.install(programs[0], l.all[0], "solo")
	for _, next := range programs[1:] {
		jobs := l.storeJobs(running)
		running.signal(syscall.SIGTERM)
		running.await().ok(l.t)

		running = l.install(next, l.all[0], "solo")
		l.finishJobs(running, jobs)
	}
}

// mixedJobs has the ids of jobs that one version stores, and another one finishes.
type mixedJobs struct {
	retried  string // has ended in its second round, with a file that is not fetched
	schedule string
	later    string // waits for its time
	held     string // a map with a setup, which waits for later
}

func (l *mixedLab) storeJobs(i installation) mixedJobs {
	var jobs mixedJobs
	jobs.retried = i.detach("submit", "-in", l.dir+"/in:in", "-out", "copy", "--", "false")
	i.run("wait", jobs.retried).want(l.t, 1, "")
	i.run("retry", jobs.retried, "--", "cp", "in", "copy").ok(l.t)
	i.run("wait", jobs.retried).ok(l.t)

	jobs.schedule = i.detach("submit", "-at", "+24h", "-every", "24h", "true")
	jobs.later = i.detach("submit", "-at", "+24h", "true")
	jobs.held = i.detach("map", "-after-any", jobs.later, "-setup-in", l.dir+"/in:in", "-setup", "cp in made",
		"--", "sh", "-c", "cat made; echo {}", ":::", "a", "b")
	i.run("change", "-hold", "-priority", "5", "-j", "1", jobs.held).ok(l.t)
	return jobs
}

func (l *mixedLab) finishJobs(i installation, jobs mixedJobs) {
	i.run("wait", jobs.retried).ok(l.t)
	i.run("fetch", "-out-dir", l.dir, jobs.retried).ok(l.t)
	l.wantInputIn("copy")

	if schedule := decode[task](l.t, i.run("status", "-json", jobs.schedule).stdout); schedule.State != "queued" {
		l.t.Errorf("the schedule is %q, want it queued", schedule.State)
	}

	// The answer to a change has all values that are in force.
	i.run("cancel", jobs.later).ok(l.t)
	held := decode[api.RunSummary](l.t, i.run("change", "-json", "-j", "1", jobs.held).ok(l.t))
	if !held.Held || held.Priority != 5 || held.Done != 0 {
		l.t.Errorf("the changed job is %+v, want it held with the priority 5", held)
	}

	i.run("change", "-release", jobs.held).ok(l.t)
	i.run("wait", jobs.held).ok(l.t)
	i.run("logs", jobs.held).want(l.t, 0, "a: input\na: a\nb: input\nb: b\n")
}

// wantInputIn checks that a returned file is a copy of the input, and removes it.
func (l *mixedLab) wantInputIn(name string) {
	l.t.Helper()
	if lines := l.read(name); !slices.Equal(lines, []string{"input"}) {
		l.t.Fatalf("the file %s has %q, want the input", name, lines)
	}
	l.remove(name)
}
