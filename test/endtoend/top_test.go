//go:build integration && linux

package endtoend

import (
	"strings"
	"syscall"
	"testing"
)

// top starts the live view in a terminal of its own.
func (a *agent) top(t *testing.T) (*screen, *process) {
	t.Helper()
	s := newScreen(t, 80, 24)
	return s, s.run(a.host.Command("setsid", "-c", "-w", binary(t), "top", "-addr", "unix://"+a.socket))
}

func TestTop(t *testing.T) {
	t.Parallel()
	need(t, "setsid")
	l := newLab(t)
	h := l.host()
	args := []string{"-name", "n1", "-slots", "1", "-bind", "127.0.0.1", "-no-multicast", "-state-dir", l.dir + "/state"}
	a := h.agent(args...)
	run := strings.TrimSpace(a.call("submit", "-detach", "--", "sleep", "100000").ok(t))

	l.run(t, "shows, resizes, cancels", func(t *testing.T) {
		s, p := a.top(t)
		s.await("n1", "1/1")
		s.await("running", "sleep 100000")
		s.resize(120, 40)
		eventually(t, patience, "the keys are on the last line", func() (bool, any) { last := s.text()[39]; return strings.Contains(last, "q: quit"), last })
		s.press("c")
		s.await("Cancel 1 task of job", "1 running")
		s.press("\r")
		s.await("cancelled 1 task")
		s.await("cancelled", "sleep 100000")
		s.press("q")
		p.await().want(t, 0, "")
		s.untouched()
		if text := a.call("status", run).stdout; !strings.Contains(text, "cancelled") {
			t.Errorf("the task was not cancelled: %s", text)
		}
	})
	l.run(t, "ends with ^C", func(t *testing.T) {
		s, p := a.top(t)
		s.await("q: quit")
		s.press("\x03")
		p.await().want(t, 0, "")
		s.untouched()
	})
	l.run(t, "ends with SIGTERM", func(t *testing.T) {
		s, p := a.top(t)
		s.await("q: quit")
		pid := strings.TrimSpace(h.sh("pgrep -f '^" + binary(t) + " top'").ok(t))
		h.sh("kill -TERM " + pid).ok(t)
		p.await().want(t, 0, "")
		s.untouched()
	})
	l.run(t, "waits for the agent", func(t *testing.T) {
		s, p := a.top(t)
		s.await("n1", "slots busy")
		a.signal(syscall.SIGKILL)
		s.await("no response from the agent")
		a.await()
		l.t = t
		b := h.agent(args...)
		if b.socket != a.socket {
			t.Fatalf("the agent came back at %s, was at %s", b.socket, a.socket)
		}
		s.await("n1", "slots busy")
		s.press("q")
		p.await().want(t, 0, "")
		s.untouched()
	})
	t.Run("without a terminal", func(t *testing.T) {
		h.scagent("top").complains(t, 2, "scagent members", "scagent tasks", "-json")
	})
}
