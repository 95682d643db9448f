//go:build integration && linux

package endtoend

import (
	"io"
	"strings"
	"syscall"
	"testing"
)

func TestAgentEndsWithItsTerminal(t *testing.T) {
	t.Parallel()
	need(t, "script")
	h := newLab(t).host()
	terminal := start(t, h.Command("script", "-qfec", "echo $$; exec "+binary(t)+" agent -name window", "/dev/null"))
	pid := strings.TrimSpace(terminal.out.await(t)) // a terminal ends lines with CRLF
	terminal.out.await(t, "is up")
	terminal.signal(syscall.SIGKILL)
	eventually(t, patience, "the agent is gone", func() (bool, any) { return gone(pid), pid })
}

// An agent that was typed in a terminal runs its tasks in its own session, but not on its terminal.
func TestTasksShareSessionButNotTerminal(t *testing.T) {
	t.Parallel()
	need(t, "script")
	h := newLab(t).host()
	cmd := h.Command("script", "-qfec", "trap : INT; ps -o sid= -p $$; "+binary(t)+" agent -name window; echo ended with $?", "/dev/null")
	keys, typed := io.Pipe()
	defer typed.Close()
	cmd.Stdin = keys
	terminal := start(t, cmd)
	session := strings.TrimSpace(terminal.out.await(t))
	terminal.out.await(t, "is up")
	h.start("submit", "-shell", "ps -o sid= -p $$ | tr -d ' '").await().want(t, 0, session+"\n")
	if r := h.start("submit", "-shell", "echo hello >/dev/tty").await(); r.status == 0 {
		t.Error("a task writes to the agent's terminal")
	}
	io.WriteString(typed, "\x03")
	terminal.out.await(t, "ended with 0")
}
