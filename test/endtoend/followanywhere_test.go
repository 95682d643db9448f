//go:build integration && linux

package endtoend

import (
	"strings"
	"syscall"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// A task is submitted to one agent. With its id, commands on another host can follow it, wait for
// it and cancel it, with and without a secret.
func TestTaskCanBeFollowedFromAnyHost(t *testing.T) {
	suite.Long(t)
	t.Parallel()
	for _, posture := range []string{"open", "secured"} {
		t.Run(posture, func(t *testing.T) {
			l := newLab(t)
			hs := l.hosts(2)
			var flags []string
			if posture == "open" {
				flags = []string{"-open"}
			}
			a := hs[0].agent(append([]string{"-name", "a"}, flags...)...)
			b := hs[1].agent(append([]string{"-name", "b"}, flags...)...)
			assemble(t, patience, a, b)

			gate := l.dir + "/gate"
			line := "echo one; echo err >&2; until test -e " + gate + "; do sleep 0.05; done; echo two; exit 7"
			id := strings.TrimSpace(a.call("submit", "-on", "b", "-detach", "-shell", line).ok(t))
			follow := b.begin("logs", "-f", id)
			follow.out.await(t, "one")
			follow.err.await(t, "err")
			wait := b.begin("wait", id)
			if out := b.call("status", id).ok(t); !containsAll(out, []string{id, "running", "Worker:   b"}) {
				t.Errorf("status of what runs: %s", out)
			}
			b.call("logs", "-stream", "stdout", id).want(t, 0, "one\n")
			short := id[len(id)-8:]
			if out := a.call("ps").ok(t); !containsAll(out, []string{short, "running"}) {
				t.Errorf("ps where it was submitted: %s", out)
			}
			if out := b.call("ps").ok(t); strings.Contains(out, short) {
				t.Errorf("ps elsewhere: %s", out)
			}
			l.file("gate", "")
			if r := wait.await(); r.status != 7 || r.stdout+r.stderr != "" {
				t.Errorf("%s\nwant status 7 and no output", r)
			}
			if r := follow.await(); r.status != 0 || r.stdout != "one\ntwo\n" || r.stderr != "err\n" {
				t.Errorf("%s\nwant all that the task wrote, and status 0", r)
			}
			b.call("logs", id).want(t, 0, "one\ntwo\n")
			if r := b.call("wait", "-json", id); r.status != 7 || decode[task](t, r.stdout).Stdout != "one\ntwo\n" {
				t.Errorf("%s\nwant what submit -json prints", r)
			}

			run := strings.TrimSpace(a.call("submit", "-all", "-detach", "sleep", "3600").ok(t))
			wait = b.begin("wait", run)
			eventually(t, patience, "both run", func() (bool, any) {
				out := b.call("status", run).ok(t)
				return strings.Contains(out, "0/2 done, 2 running"), out
			})
			if r := b.call("cancel", run); r.status != 0 || r.stderr != "scagent: cancelled 2 tasks\n" {
				t.Error(r)
			}
			if r := wait.await(); r.status != 130 {
				t.Errorf("%s\nwant status 130", r)
			}

			nobody := strings.Repeat("a", 25) + "e"
			b.call("status", nobody).complains(t, 1, nobody, "on aaaaaaaa, which is not in the pool right now")
			b.call("wait", nobody).complains(t, 125, nobody, "on aaaaaaaa, which is not in the pool right now")
			b.call("logs", "x").complains(t, 2, `no job matches "x"`)

			// The host of the task's owner is unreachable for a while.
			long := strings.TrimSpace(a.call("submit", "-on", "b", "-detach", "-shell", "echo up; exec sleep 3600").ok(t))
			follow = b.begin("logs", "-f", long)
			follow.out.await(t, "up")
			a.signal(syscall.SIGSTOP)
			follow.err.await(t, "is unavailable, so waiting for it to return")
			b.call("status", long).complains(t, 1, long, "not in the pool right now", "note: its tasks continue when it is back")
			a.signal(syscall.SIGCONT)
			eventually(t, patience, "it is known again", func() (bool, any) {
				r := b.call("cancel", long)
				return r.status == 0, r
			})
			follow.await()
		})
	}
}
