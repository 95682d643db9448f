//go:build integration && linux

package endtoend

import (
	"fmt"
	"syscall"
	"testing"
)

// busyAgent starts an agent with a task that keeps it from stopping before its drain timeout.
func busyAgent(t *testing.T, l *lab, h *host, args ...string) *agent {
	a := h.agent(args...)
	a.call("submit", "-detach", "-dir", l.dir, "-shell", "echo >>started; exec sleep 3600").ok(t)
	eventually(t, patience, "the task runs", func() (bool, any) { return len(l.read("started")) > 0, nil })
	return a
}

func TestLeaveReturnsWhenStateDirectoryIsFree(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	h := l.host()
	old := busyAgent(t, l, h, "-drain-timeout", "2s")

	old.call("leave").want(t, 0, "")
	if r := old.call("info"); r.status == 0 {
		t.Errorf("%s\nwant no agent after leave", r)
	}
}

func TestStartWaitsForStoppingAgent(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	h := l.host()
	args := []string{"-drain-timeout", "2s", "-state-dir", l.dir + "/state"}
	old := busyAgent(t, l, h, args...)

	old.signal(syscall.SIGTERM)
	eventually(t, patience, "the agent drains or is gone", func() (bool, any) {
		r := old.call("info", "-json")
		return r.status != 0 || decode[struct{ Draining bool }](t, r.stdout).Draining, r
	})

	h.agent(args...).call("members").ok(t) // it would fail if it found the state directory locked
}

func TestLeaveInsideOwnTaskDoesNotWait(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	a := l.host().agent("-run-as", "root", "-drain-timeout", "24h")

	// The agent waits for this task, so it only ends if leave does not wait for the agent.
	a.call("submit", "-detach", "--", binary(t), "leave", "-addr", "unix://"+a.socket).ok(t)
	if r := a.await(); r.status != 0 {
		t.Errorf("%s\nwant the agent to stop normally", r)
	}
}

func TestLeaveInsideContainerOfAgentDoesNotWait(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	h := l.host()
	container := h.Command("unshare", "--pid", "--kill-child", "--mount-proc", binary(t), "agent", "-drain-timeout", "24h")
	a := (&agent{process: start(t, container), host: h}).up()

	// This task keeps the agent running until leave has returned.
	a.call("submit", "-detach", "-dir", l.dir, "-shell", "echo >>started; until [ -e finish ]; do sleep 0.1; done").ok(t)
	eventually(t, patience, "the task runs", func() (bool, any) { return len(l.read("started")) > 0, nil })

	namespaces := fmt.Sprintf("/proc/%d/ns/", container.Process.Pid)
	leave := h.Command("nsenter", "--pid="+namespaces+"pid_for_children", "--mount="+namespaces+"mnt",
		binary(t), "leave", "-addr", "unix://"+a.socket)
	start(t, leave).await().want(t, 0, "")

	l.file("finish", "")
	if r := a.await(); r.status != 0 {
		t.Errorf("%s\nwant the agent to stop normally", r)
	}
}
