//go:build integration && linux

package endtoend

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// Three hosts form an open pool. The first invites the second while each runs a task of another one. Both
// agents start again in the same process, as the same nodes, with the same user for tasks.
func TestInvitedHostsLeaveOpenPool(t *testing.T) {
	suite.Long(t)
	l := newLab(t)
	hosts := l.hosts(3)
	var pool []*agent
	for i, h := range hosts {
		h.sh("mkdir -p /etc/scagent && mount -t tmpfs none /etc/scagent").ok(t)
		pool = append(pool, h.agent("-name", []string{"a", "b", "c"}[i]))
	}
	a, b, c := pool[0], pool[1], pool[2]
	assemble(t, patience, a, b, c)
	var ids []string
	for i, from := range pool {
		to := pool[(i+1)%3].name
		ids = append(ids, strings.TrimSpace(from.call("submit", "-detach", "-on", to, "--", "sh", "-c", "echo started >>"+l.dir+"/"+to+"; sleep 3; id -un").ok(t)))
	}
	_, line, _ := strings.Cut(a.call("invite").ok(t), "scagent join ")
	if out := b.call("join", strings.TrimSpace(line)); !strings.Contains(out.stderr, "joined a's pool (2 members)") {
		t.Errorf("join printed %q", out.stderr)
	}
	for i, from := range pool {
		if out := from.call("logs", ids[i]).ok(t); out != "nobody\n" {
			t.Errorf("the task of %s printed %q, want nobody", from.name, out)
		}
		if n := len(l.read(from.name)); n != 1 {
			t.Errorf("the task on %s started %d times", from.name, n)
		}
	}
	if out := a.call("submit", "-on", "b", "--", "id", "-un").ok(t); out != "nobody\n" {
		t.Errorf("tasks in the secured pool run as %q, want nobody", out)
	}
	if out := a.call("members").ok(t); !strings.Contains(out, "c at 10.77.0.3:44201: not invited since the pool was secured") {
		t.Errorf("members of a:\n%s", out)
	}
	if out := c.call("submit", "-on", "a", "-wait-workers", "1s", "--", "true"); out.status == 0 {
		t.Error("a host that was not invited has run a task")
	}
}
