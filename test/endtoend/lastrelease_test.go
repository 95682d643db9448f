//go:build integration && linux

package endtoend

import (
	"os"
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
	testWithRelease(t, lastRelease(t))
}

// Release 9 is the last whose agent can't merge data, ignores -expect with -on, and can't read
// records of version 10. The checks that all releases share reach none of the code for that.
func TestWithRelease9(t *testing.T) {
	suite.Long(t)
	need(t, "git")
	old, current := buildCommit(t, "77ac944c"), binary(t)

	t.Run("a current command uses an old agent", func(t *testing.T) {
		l := newMixedLab(t)
		i := installation{l.install(old, l.all[0], "old").agent, current}

		i.run("data", "rack=4", "zone=north").ok(t)
		i.run("data", "-unset", "rack").ok(t)
		i.run("data").want(t, 0, `{"zone":"north"}`+"\n")

		r := i.run("submit", "-on", "old", "-expect", "2", "true")
		if r.status != 0 || !strings.Contains(r.stderr, "too old to check -expect") {
			t.Errorf("%s\nwant success, and a warning that -expect was not checked", r)
		}

		i.run("submit", "-interpreter", "bash", "-shell", "true").complains(t, 125, "-interpreter", "upgrade")
		i.run("submit", "-limit", "db=1", "true").complains(t, 125, "-limit", "upgrade")
	})

	t.Run("a newer job returns after a rollback", func(t *testing.T) {
		l := newMixedLab(t)
		running := l.install(current, l.all[0], "solo")
		restart := func(program string) {
			running.signal(syscall.SIGTERM)
			running.await().ok(t)
			running = l.install(program, l.all[0], "solo")
		}

		later := running.detach("submit", "-at", "+24h", "true")
		limited := running.detach("submit", "-after-any", later, "-limit", "db=1", "echo", "ran")

		restart(old)
		if list := running.run("tasks", "-json").ok(t); !strings.Contains(list, later) || strings.Contains(list, limited) {
			t.Errorf("release 9 lists %s, want the job %s but not %s", list, later, limited)
		}

		restart(current)
		running.run("cancel", later).ok(t)
		running.run("wait", limited).ok(t)
		running.run("logs", limited).want(t, 0, "ran\n")
	})
}

// Release 7 lacks the wide windows, the listings and the hints about programs, so it needs code that later releases do not reach.
func TestWithRelease7(t *testing.T) {
	testWithRelease(t, "7133ab69")
}

// Release 6 is the last whose workers need the hash of a block, which the master must then add.
func TestWorkerOfRelease6TakesOverPipe(t *testing.T) {
	suite.Long(t)
	need(t, "git")
	old, current := buildCommit(t, "9e6bc524"), binary(t)

	newMixedLab(t).checkPipe(old, current)
}

func testWithRelease(t *testing.T, commit string) {
	suite.Long(t)
	need(t, "git")
	old, current := buildCommit(t, commit), binary(t)

	for name, test := range map[string]func(*mixedLab){
		"both versions share a pool":           func(l *mixedLab) { l.checkPool(old, current) },
		"an old worker takes over a pipe":      func(l *mixedLab) { l.checkPipe(old, current) },
		"old keepers succeed a current leader": func(l *mixedLab) { l.checkKeepers(current, old) },
		"current keepers succeed an old one":   func(l *mixedLab) { l.checkKeepers(old, current) },
		"jobs survive upgrade and rollback":    func(l *mixedLab) { l.checkRestarts(old, current, old) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newMixedLab(t))
		})
	}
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
