//go:build integration && linux

package endtoend

import (
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/test/harness/suite"
)

// interactiveBash is a shell that reads no files of its host.
var interactiveBash = []string{"--", "bash", "--norc"}

// typist uses a command in a terminal.
type typist struct {
	*screen
	command *process
}

// inTerminal starts a command in a terminal of 80 by 24.
func (a *agent) inTerminal(t *testing.T, command string, args ...string) typist {
	t.Helper()
	need(t, "setsid", "bash")

	s := newScreen(t, 80, 24)
	argv := append([]string{"setsid", "-c", "-w", binary(t), command, "-addr", "unix://" + a.socket}, args...)
	return typist{s, s.run(a.host.Command(argv...))}
}

// ttyShell starts a shell as a task.
func (a *agent) ttyShell(t *testing.T, flags ...string) typist {
	t.Helper()
	u := a.inTerminal(t, "submit", slices.Concat([]string{"-tty"}, flags, interactiveBash)...)
	u.awaitPrompt()
	return u
}

// execShell starts a shell inside a detached task.
func (a *agent) execShell(t *testing.T, flags ...string) typist {
	t.Helper()
	id := strings.TrimSpace(a.call("submit", slices.Concat(flags, []string{"-q", "-detach", "--", "sleep", "100000"})...).ok(t))
	t.Cleanup(func() { a.call("cancel", id) })
	eventually(t, patience, "the task runs", func() (bool, any) {
		r := a.call("exec", id, "--", "sleep", "0")
		return r.status == 0, r
	})

	u := a.inTerminal(t, "exec", append([]string{id}, interactiveBash...)...)
	u.awaitPrompt()
	return u
}

// shells are the two ways to a shell.
var shells = map[string]func(*agent, *testing.T, ...string) typist{"tty": (*agent).ttyShell, "exec": (*agent).execShell}

var bashPrompt = regexp.MustCompile(`bash-[0-9.]+[#$]\s*$`)

func (u typist) awaitPrompt() {
	u.t.Helper()
	eventually(u.t, patience, "the shell waits for a line", func() (bool, any) {
		text := strings.Join(u.text(), "\n")
		return bashPrompt.MatchString(text), text
	})
}

// ends checks the exit status of the command, and that it has restored the terminal.
func (u typist) ends(status int) {
	u.t.Helper()
	if got := u.command.await().status; got != status {
		u.t.Errorf("exit status %d, want %d:\n%s", got, status, strings.Join(u.text(), "\n"))
	}
	if now := u.mode(); now != u.before {
		u.t.Errorf("the mode of the terminal is %+v, was %+v", now, u.before)
	}
}

func (u typist) controlJobs() {
	u.press("echo $TERM $(stty size) >/dev/tty\r")
	u.await("xterm-256color 24 80")

	u.press("(echo job $((1+1)); exec sleep 100000)\r")
	u.await("job 2")
	u.press("\x1a")
	u.await("Stopped")

	u.press("kill -9 %1; disown; (echo job $((1+2)); exec sleep 100000)\r")
	u.await("job 3")
	u.press("\x03")
	u.awaitPrompt()
	u.press("echo status $? >/dev/stderr\r")
	u.await("status 130")
}

// edit writes a program with vim, and changes the size meanwhile.
func (u typist) edit() {
	u.press("vim -u NONE -N -n -i NONE a.py\r")
	u.await(`"a.py"`, "New")
	u.press("ianswer = 6 * 7\rpass")
	u.await("pass")

	u.resize(100, 40)
	eventually(u.t, patience, "vim fills the new size", func() (bool, any) {
		lines := u.text()
		return lines[38] == "~", strings.Join(lines, "\n")
	})

	u.press("\x1b:wq\r")
	u.awaitPrompt()
}

// debug steps through the program of edit.
func (u typist) debug() {
	u.press("/usr/bin/python3 -m pdb a.py\r")
	u.await("(Pdb)")
	u.press("next\r")
	u.await("-> pass")
	u.press("p 'is', answer\r")
	u.await("('is', 42)")
	u.press("quit\r")
	u.awaitPrompt()
}

// useTerminals uses a shell, an editor and a debugger in tasks with the given flags.
func useTerminals(t *testing.T, a *agent, flags ...string) {
	for name, open := range shells {
		t.Run(name, func(t *testing.T) {
			u := open(a, t, flags...)
			u.controlJobs()
			u.edit()
			u.debug()
			u.press("exit 7\r")
			u.ends(7)
		})
	}
}

// useTerminalsOn is useTerminals for a plain task, a setup and an image.
func useTerminalsOn(t *testing.T, l *lab, a *agent, worker string) {
	need(t, "vim", "/usr/bin/python3", "ldd")
	image := savedImage(t, l, "sh", "bash", "stty", "sleep", "vim")

	t.Run("plain", func(t *testing.T) { useTerminals(t, a, "-on", worker) })
	t.Run("setup", func(t *testing.T) { useTerminals(t, a, "-on", worker, "-setup", "echo >made") })
	t.Run("image", func(t *testing.T) { useTerminals(t, a, "-on", worker, "-image", image, "-mount", "/usr") })
}

func TestTerminalsWithKeepers(t *testing.T) {
	suite.Long(t)
	t.Parallel()
	l := newKeptLab(t, 0)
	useTerminalsOn(t, l.lab, l.desk, "worker")
}

func TestTerminalsBehindRelay(t *testing.T) {
	suite.Long(t)
	t.Parallel()
	f := newFar(t, "ip daddr 0.0.0.0/0")
	useTerminalsOn(t, f.lab, f.start("44203")[3], "h1")
}

func TestTTYInBackgroundIsIgnored(t *testing.T) {
	t.Parallel()
	h := newLab(t).hosts(1)[0]

	terminal, _ := h.typed(`set -m; scagent submit -local -tty -shell 'test -t 1 || echo no terminal' & wait $!; echo "status $?"`)
	terminal.written.await(t, "status ")

	if text := terminal.written.String(); !strings.Contains(text, "no terminal") || !strings.Contains(text, "status 0") {
		t.Errorf("the terminal shows %q, want that the task ran without one", text)
	}
}

func TestTerminalEnds(t *testing.T) {
	t.Parallel()
	h := newLab(t).host()
	a := h.agent("-slots", "4", "-bind", "127.0.0.1", "-no-multicast")

	for name, open := range shells {
		t.Run(name+" with the status of the shell", func(t *testing.T) {
			u := open(a, t)
			u.controlJobs()
			u.press("exit 7\r")
			u.ends(7)
		})

		t.Run(name+" by SIGTERM, and shows the cursor again", func(t *testing.T) {
			u := open(a, t)
			u.press(`printf '\e[?25lhid%s\n' den` + "\r")
			u.await("hidden")
			u.command.signal(syscall.SIGTERM)
			u.ends(130)
			eventually(t, patience, "the cursor is shown", func() (bool, any) {
				return strings.Contains(u.written.String(), "\x1b[?25h"), u.written.String()
			})
		})

		t.Run(name+" by SIGKILL, and leaves no process", func(t *testing.T) {
			u := open(a, t)
			u.press("nohup sleep 100066 & sleep 100066\r")
			eventually(t, patience, "both jobs run", func() (bool, any) { return countProcesses("sleep", "100066") == 2, u.text() })
			u.command.signal(syscall.SIGKILL)
			eventually(t, patience, "both jobs are gone", func() (bool, any) { return countProcesses("sleep", "100066") == 0, nil })
		})
	}

	t.Run("by ^D in a silent program", func(t *testing.T) {
		u := a.inTerminal(t, "submit", "-tty", "cat")
		eventually(t, patience, "the terminal is raw", func() (bool, any) { return u.mode().Lflag&unix.ICANON == 0, u.text() })
		u.press("\x04")
		u.ends(0)
	})

	t.Run("after all output", func(t *testing.T) {
		u := a.inTerminal(t, "submit", "-tty", "seq", "-s", "\r", "4000") // on one line, because the emulator scrolls slowly
		u.ends(0)
		u.await("4000")
	})

	t.Run("by ^C during the setup", func(t *testing.T) {
		u := a.inTerminal(t, "submit", "-tty", "-setup", "echo installing; sleep 100067", "bash")
		eventually(t, patience, "the setup runs", func() (bool, any) { return countProcesses("sleep", "100067") == 1, u.text() })
		u.press("\x03")
		u.ends(130)
	})

	t.Run("after the steps of a git task, which read no keys", func(t *testing.T) {
		need(t, "git")
		repository := openDir(t)
		h.sh("cd " + repository + " && git init -q && git -c user.name=a -c user.email=a@b commit -q --allow-empty -m first").ok(t)

		u := a.ttyShell(t, "-git", "file://"+repository, "-pre", "cat; echo before", "-post", "echo after")
		u.press("exit\r")
		u.ends(0)
		u.await("before")
		u.await("after")
	})

	t.Run("without a program", func(t *testing.T) { a.inTerminal(t, "submit", "-tty", "no-such-program").ends(127) })

	t.Run("before it begins", func(t *testing.T) {
		for flag, want := range map[string]string{"-all": "one worker", "-detach": "-tty=false"} {
			u := a.inTerminal(t, "submit", "-tty", flag, "bash")
			u.ends(125)
			u.await(want)
		}
	})

	t.Run("with the agent", func(t *testing.T) {
		u := a.ttyShell(t)
		a.signal(syscall.SIGKILL)
		u.ends(125)
	})
}
