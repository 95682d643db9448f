//go:build integration && linux

package endtoend

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestLocalProjectNeedsNoPool(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	line := fmt.Sprintf(`mkdir %[1]s/project && cd %[1]s/project && echo one >a &&
		%[2]s submit -local -project cp a b &&
		%[2]s map -local -project mv {} {}.moved ::: a b &&
		ls && cat b.moved`, l.dir, binary(t))

	l.host().sh(line).want(t, 0, "a.moved\nb.moved\none\n")
}

func TestDoctorDoesNotMissAgentsOfEndedCommands(t *testing.T) {
	t.Parallel()
	hosts := newLab(t).hosts(2)
	w := hosts[0].agent("-name", "w")

	for range 3 {
		hosts[1].scagent("submit", "true").ok(t)
	}
	eventually(t, patience, "the commands have left", func() (bool, any) { return len(alive(w.members())) == 1, w.members() })

	if r := w.call("doctor"); strings.Contains(r.stdout, "no agent is listening") {
		t.Errorf("%s\nwant no word of the commands", r)
	}
}

// Two hosts have workers. On a third host, which has no agent, each command acts as a master
// itself.
func TestCommandWithoutAgentIsItsOwnMaster(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	hosts := l.hosts(3)
	w1, w2 := hosts[0].launch("-name", "w1"), hosts[1].launch("-name", "w2")
	assemble(t, patience, w1.up(), w2.up())
	h := hosts[2]

	// This must come first: a pool sends packets for a while to the address of a master that has
	// left.
	l.run(t, "by an address where nobody is", func(t *testing.T) {
		h.scagent("submit", "-no-multicast", "-join", "10.77.0.9", "-wait-workers", "300ms", "true").complains(t, 125, "10.77.0.9")
	})
	l.run(t, "by multicast", func(t *testing.T) {
		r := h.scagent("submit", "--", "sh", "-c", "echo out; echo err >&2; exit 7")
		if r.want(t, 7, "out\n"); r.stderr != "err\n" {
			t.Errorf("%s\nwant stderr %q", r, "err\n")
		}
		t.Logf("one task took %s", r.took)
	})
	l.run(t, "on all", func(t *testing.T) {
		r := h.scagent("submit", "-all", "--", "echo", "hi")
		if got := sortLines(r.ok(t)); got != "w1: hi\nw2: hi\n" {
			t.Error(r)
		}
		t.Logf("a task on all took %s", r.took)
	})
	l.run(t, "by an address", func(t *testing.T) {
		h.scagent("submit", "-no-multicast", "-join", "10.77.0.1", "-on", "w2", "--", "echo", "hi").want(t, 0, "hi\n")
	})
	l.run(t, "files", func(t *testing.T) {
		large := noise(1 << 20)
		l.file("in", large)
		h.scagent("submit", "-in", l.dir+"/in", "-out", "out", "-out-dir", l.dir+"/back", "--", "cp", "in", "out").want(t, 0, "")
		wantFiles(t, l.dir+"/back", map[string]string{"out": large})
	})
	l.run(t, "what must outlive the command is refused", func(t *testing.T) {
		h.scagent("submit", "-detach", "true").complains(t, 125, "-detach", "scagent agent -role master")
	})
	l.run(t, "members", func(t *testing.T) {
		eventually(t, patience, "members are two workers, without the command itself", func() (bool, any) {
			r := h.scagent("members", "-json")
			if r.stderr != "scagent: note: no agent is running on this host, so it isn't listed\nscagent: hint: add it with: scagent agent\n" {
				t.Error(r)
			}
			live := alive(decode[[]member](t, r.ok(t)))
			names := map[string]bool{}
			for _, m := range live {
				names[m.Name] = true
			}
			return names["w1"] && names["w2"] && len(live) == 2, live // masters of earlier commands may still be leaving
		})
	})
	l.run(t, "a command that needs an agent", func(t *testing.T) {
		h.scagent("info").complains(t, 1, "scagent agent")
	})
	l.run(t, "it has left", func(t *testing.T) {
		eventually(t, patience, "the commands have left", func() (bool, any) {
			ms := w1.members()
			return len(alive(ms)) == 2 && !slices.ContainsFunc(ms, func(m member) bool { return m.Status == "failed" || m.Status == "suspect" }), ms
		})
	})
}
