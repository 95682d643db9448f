//go:build integration && linux

package endtoend

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// lastOpenRelease is release 11, the last whose agents have no secret by default.
const lastOpenRelease = "b8f5c285"

var shortCode = regexp.MustCompile(`\b[a-z2-7]{4}-[a-z2-7]{4}-[a-z2-7]{4}\b`)

// invitation is the output of `invite -json`.
type invitation struct {
	Code      string `json:"code"`
	ShortCode string `json:"short_code"`
}

func (a *agent) invite(flags ...string) invitation {
	t := a.host.lab.t
	t.Helper()
	return decode[invitation](t, a.call("invite", append([]string{"-json"}, flags...)...).ok(t))
}

// stop ends the agent as a service manager does.
func (a *agent) stop() {
	t := a.host.lab.t
	t.Helper()
	a.signal(syscall.SIGTERM)
	a.await().ok(t)
}

// outsideContainer is a script that runs its arguments below a root without hidden files such as
// /.dockerenv, because the tests may run in a container.
const outsideContainer = `root=$(mktemp -d /run/root.XXXXXX)
mount -t tmpfs -o mode=755 tmpfs $root
mount --make-unbindable $root
for path in /*; do
	if [ -L $path ]; then cp -P $path $root; elif [ -d $path ]; then mkdir $root$path; mount --rbind $path $root$path; fi
done
exec chroot $root "$@"`

// typed runs a shell line in the foreground of a new terminal, on a host that is no container.
func (h *host) typed(line string) (*screen, *process) {
	t := h.lab.t
	t.Helper()
	need(t, "setsid", "chroot")

	cmd := h.Command("unshare", "--mount", "sh", "-ec", outsideContainer, "sh", "setsid", "--ctty", "sh", "-c", line)
	cmd.Env = append(cmd.Env, "NO_COLOR=1", "PATH="+filepath.Dir(binary(t))+":"+os.Getenv("PATH"))
	s := newScreen(t, 200, 50)
	return s, s.run(cmd)
}

// awaitPool waits until the agent of a host sees n members alive.
func (h *host) awaitPool(n int) {
	t := h.lab.t
	t.Helper()
	eventually(t, patience, fmt.Sprintf("the pool has %d members", n), func() (bool, any) {
		live := alive(decode[[]member](t, h.scagent("members", "-json").ok(t)))
		return len(live) == n, live
	})
}

// awaitStderr repeats a command until it prints all the words on standard error.
func awaitStderr(t testing.TB, run func() *result, words ...string) (r *result) {
	t.Helper()
	eventually(t, patience, fmt.Sprintf("a command says %q", words), func() (bool, any) {
		r = run()
		return containsAll(r.stderr, words), r
	})
	return r
}

// lonely are parts of the message for a host that hears an agent of another pool at 10.77.0.2.
var lonely = []string{"10.77.0.2", "isn't in this pool", "scagent invite", "scagent join -code CODE"}

func TestNeighboursDoNotSharePool(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	hosts := l.strangers(2)
	mine := hosts[0]
	neighbour := hosts[1].agent("-name", "neighbour")
	ran := filepath.Join(l.dir, "ran")

	l.run(t, "a command without an agent says why it has no worker", func(t *testing.T) {
		r := awaitStderr(t, func() *result { return mine.scagent("submit", "-wait-workers", "3s", "touch", ran) }, lonely...)
		r.want(t, 125, "")
	})

	a := mine.agent("-name", "mine")
	l.run(t, "members", func(t *testing.T) {
		r := awaitStderr(t, func() *result { return a.call("members") }, lonely...)
		if strings.Contains(r.ok(t), "neighbour") {
			t.Errorf("%s\nwant only this host", r)
		}
	})
	l.run(t, "doctor", func(t *testing.T) {
		if f := mine.finds("secret-differs"); !containsAll(f.Text+f.Remedy, lonely) {
			t.Errorf("finding %+v, want %q", f, lonely)
		}
	})
	l.run(t, "a waiting submit", func(t *testing.T) {
		p := a.begin("submit", "-on", "neighbour", "-wait-workers", "1h", "touch", ran)
		for _, words := range lonely {
			p.err.await(t, words)
		}
	})

	if ms := neighbour.members(); len(ms) != 1 {
		t.Errorf("the neighbour sees %v, want only itself", ms)
	}
	if _, err := os.Stat(ran); err == nil {
		t.Error("a task has run on the neighbour's host")
	}
}

func TestPoolOfTwoHostsIsQuietAboutNeighbours(t *testing.T) {
	t.Parallel()
	hosts := newLab(t).hosts(3)
	hosts[2].ownSecret()
	hosts[2].agent("-name", "neighbour")

	// The first host has certainly heard the neighbour when the second one joins.
	a := hosts[0].agent("-name", "a")
	awaitStderr(t, func() *result { return a.call("members") }, "10.77.0.3", "in this pool")
	assemble(t, patience, a, hosts[1].agent("-name", "b"))

	if r := a.call("members"); r.status != 0 || r.stderr != "" {
		t.Errorf("%s\nwant nothing on stderr", r)
	}
	hosts[0].isWell()
	eventually(t, patience, "submit says nothing about the neighbour", func() (bool, any) {
		r := a.call("submit", "-on", "neighbour", "-wait-workers", "0s", "true")
		return r.status == 125 && !strings.Contains(r.stderr, "in this pool"), r
	})
}

func TestUsersOfOneHostDoNotSharePool(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	h := l.hosts(1)[0]
	ofRoot := h.agent("-name", "of-root")

	u := h.user("")
	h.sh("install -d -m 700 -o 65534 /run/home").ok(t)
	u.env = []string{"HOME=/run/home", "XDG_RUNTIME_DIR=/run/home"}
	(&agent{host: h, process: start(t, u.command("/run/program", "agent", "-name", "of-user"))}).up()

	r := awaitStderr(t, func() *result { return u.scagent("members") }, "another agent on this host isn't in this pool", "sudo", "-api-group")
	if strings.Contains(r.ok(t), "of-root") {
		t.Errorf("%s\nwant only the user's agent", r)
	}
	u.scagent("submit", "-on", "of-root", "-wait-workers", "1s", "true").want(t, 125, "")
	if ms := ofRoot.members(); len(ms) != 1 {
		t.Errorf("root's agent sees %v, want only itself", ms)
	}
	h.sh("stat -c '%a %u' /etc/scagent/secret /run/home/.config/scagent/secret").want(t, 0, "600 0\n600 65534\n")
}

func TestSecondHostJoinsWithCodeFromTerminal(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	hosts := l.strangers(3)
	desktop, laptop := hosts[0], hosts[1]

	terminal, _ := desktop.typed("exec scagent agent -name desktop")
	code := shortCode.FindString(terminal.written.await(t, "to add a host, run this on it within 10 minutes: scagent agent -code "))

	guest := laptop.agent("-name", "laptop", "-code", code)
	guest.err.await(t, "scagent: joined desktop's pool (2 members), whose hosts can now run tasks here as user nobody")
	desktop.scagent("submit", "-on", "laptop", "id", "-un").want(t, 0, "nobody\n")
	laptop.scagent("submit", "-on", "desktop", "id", "-un").want(t, 0, "nobody\n")

	l.run(t, "the used code admits no other host", func(t *testing.T) {
		hosts[2].scagent("join", "-code", code, "-join", "10.77.0.1").complains(t, 1, "code")
		hosts[2].sh("test ! -e /etc/scagent/secret").ok(t)
	})

	l.run(t, "the guest restarts with the used code", func(t *testing.T) {
		guest.stop()
		again := laptop.agent("-name", "laptop", "-code", code)
		again.err.await(t, "[INFO]", "already joined with it")
		laptop.awaitPool(2)
		desktop.scagent("submit", "-on", "laptop", "id", "-un").want(t, 0, "nobody\n")
	})
}

func TestAgentPrintsCodeOnlyInForegroundOfTerminal(t *testing.T) {
	t.Parallel()
	for name, line := range map[string]string{
		"in the background":    "set -m; scagent agent & wait",
		"into a file":          "scagent agent >/run/log 2>&1; cat /run/log",
		"in a container":       "touch /run/.containerenv; scagent agent",
		"with a shared secret": "scagent secret new; scagent agent",
		"with -open":           "scagent agent -open",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newLab(t).hosts(1)[0]
			terminal, _ := h.typed(line + "; echo has ended")

			eventually(t, patience, "the agent is up", func() (bool, any) {
				r := h.scagent("info")
				return r.status == 0, r
			})
			h.scagent("submit", "true").ok(t)
			h.scagent("leave").ok(t)

			terminal.written.await(t, "has ended")
			if text := terminal.written.String(); !strings.Contains(text, " is up at ") || strings.Contains(text, "to add a host") || shortCode.MatchString(text) {
				t.Errorf("the agent printed:\n%s\nwant no code", text)
			}
		})
	}
}

func TestCodeIsNotShownToOthers(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	hosts := l.strangers(4)
	inviter := hosts[0].agent("-name", "inviter", "-log-level", "TRACE")
	i := inviter.invite("-uses", "3")

	wantNoCode := func(where, text string) {
		t.Helper()
		text = strings.ReplaceAll(strings.ToLower(text), "-", "")
		for _, code := range []string{i.ShortCode, i.Code} {
			if strings.Contains(text, strings.ReplaceAll(strings.ToLower(code), "-", "")) {
				t.Errorf("%s contains the code %s", where, code)
			}
		}
	}

	pool := []*agent{inviter}
	for n, c := range []struct{ flags, env []string }{
		{flags: []string{"-code", i.ShortCode}},
		{flags: []string{"-code=" + i.Code}},
		{env: []string{"SCAGENT_CODE=" + i.ShortCode}},
	} {
		h := hosts[n+1]
		h.Env = c.env
		shown := h.scagent(append([]string{"config", "show"}, c.flags...)...)
		wantNoCode("config show", shown.ok(t)+shown.stderr)

		guest := h.agent(append(c.flags, "-name", fmt.Sprint("guest", n), "-log-level", "TRACE", "-on-event", "environment=env")...)
		h.Env = nil
		guest.err.await(t, "joined inviter's pool")
		pool = append(pool, guest)

		wantNoCode("the command line", h.sh(fmt.Sprintf("cat /proc/%d/cmdline", guest.pid())).ok(t))
		wantNoCode("info", guest.call("info", "-json").ok(t))
		wantNoCode("a task's environment", guest.call("submit", "-on", guest.name, "env").ok(t))

		// The hook's output goes into the log.
		guest.call("event", "environment").ok(t)
		guest.err.await(t, "hook: output: ", "SCAGENT_EVENT=")
	}

	for _, a := range pool {
		a.stop()
		wantNoCode("the log of "+a.name, a.err.String()+a.out.String())
	}
}

func TestHostJoinsTrackerAcrossSubnets(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	hosts := l.apart(3)
	for _, h := range hosts {
		h.ownSecret()
	}
	const at = "10.77.1.2"
	tracker := hosts[0].agent("-name", "tracker", "-role", "tracker,worker,master")
	code := tracker.invite("-uses", "2").ShortCode

	l.run(t, "on a terminal it asks for the code", func(t *testing.T) {
		terminal, _ := hosts[1].typed("exec scagent agent -name asked -join " + at)
		terminal.await("Enter the code:")

		terminal.press("no code\n")
		terminal.written.await(t, "scagent: error: ")
		terminal.press(strings.ToUpper(strings.ReplaceAll(code, "-", "")) + "\n")
		terminal.written.await(t, "joined tracker's pool (2 members)")
		tracker.call("submit", "-on", "asked", "id", "-un").want(t, 0, "nobody\n")
	})

	l.run(t, "otherwise it logs what to do, and keeps running", func(t *testing.T) {
		a := hosts[2].agent("-name", "service", "-join", at)
		a.err.await(t, "[WARN]", "scagent invite", "scagent join -code CODE -join "+at)
		later := strings.TrimSpace(a.call("submit", "-detach", "-at", "+24h", "true").ok(t))
		id := strings.TrimSpace(a.call("submit", "-detach", "-after-any", later, "echo", "kept").ok(t))

		a.call("join", "-code", code, "-join", at).ok(t)
		a.call("submit", "-on", "tracker", "true").ok(t)
		a.call("cancel", later).ok(t)
		a.call("wait", id).ok(t)
		a.call("logs", id).want(t, 0, "kept\n")
		if n := strings.Count(a.err.String(), " is up at "); n != 1 {
			t.Errorf("the agent has started %d times, want once", n)
		}
	})
}

func TestNineGuestsJoinAtOnce(t *testing.T) {
	t.Parallel()
	hosts := newLab(t).strangers(10)
	pool := []*agent{hosts[0].agent("-name", "inviter")}
	code := pool[0].invite("-uses", "9").ShortCode

	for n, h := range hosts[1:] {
		pool = append(pool, h.launch("-name", fmt.Sprint("guest", n), "-code", code))
	}
	for _, guest := range pool[1:] {
		guest.up().err.await(t, "joined inviter's pool")
	}

	assemble(t, reunion, pool...)
	pool[0].call("submit", "-all", "-expect", "10", "true").ok(t)
}

func TestInviteWithoutAgentServesItsInvitation(t *testing.T) {
	t.Parallel()
	hosts := newLab(t).strangers(2)

	terminal, inviting := hosts[0].typed("exec scagent invite")
	code := shortCode.FindString(terminal.written.await(t, "scagent join -code "))
	hosts[1].scagent("join", "-code", code).ok(t)
	terminal.written.await(t, "has joined")
	inviting.await().ok(t)

	a, b := hosts[0].agent("-name", "a"), hosts[1].agent("-name", "b")
	assemble(t, patience, a, b)
	a.call("submit", "-on", "b", "id", "-un").want(t, 0, "nobody\n")
}

// A worker token needs a restart. The guest's task comes from a second agent on its host, because an
// agent with jobs of its own can't become a mere worker.
func TestWorkerInvitationWaitsForRunningTask(t *testing.T) {
	t.Parallel()
	for _, now := range []bool{false, true} {
		t.Run(fmt.Sprint("now=", now), func(t *testing.T) {
			t.Parallel()
			l := newLab(t)
			hosts := l.strangers(2)
			inviter := hosts[0].agent("-name", "inviter")
			i := inviter.invite("-worker")
			if i.ShortCode != "" {
				t.Errorf("an invitation for a worker has the short code %s", i.ShortCode)
			}

			guest := hosts[1].agent("-name", "guest")
			submitter := hosts[1].agent("-name", "submitter", "-role", "master")
			line := fmt.Sprintf("echo $$; cd %s; until test -e gate; do sleep 0.05; done; echo yes >finished", l.dir)
			pid := submitter.begin("submit", "-on", "guest", "-attempts", "1", "-shell", line).out.await(t)

			if now {
				guest.call("join", "-now", "-code", i.Code).ok(t)
				eventually(t, patience, "the task has been interrupted", func() (bool, any) { return gone(pid), pid })
			} else {
				joining := guest.begin("join", "-code", i.Code)
				joining.err.await(t, "waiting for this host's tasks")
				l.file("gate", "")
				joining.await().ok(t)
			}
			if finished := len(l.read("finished")) > 0; finished == now {
				t.Errorf("the task has finished: %t, want %t", finished, !now)
			}

			inviter.call("submit", "-on", "guest", "-wait-workers", "1h", "id", "-un").want(t, 0, "nobody\n")
			guest.call("submit", "-on", "inviter", "true").complains(t, 125, "worker token")
		})
	}
}

// Root's tasks run as root only on the host whose user has chosen the secret.
func TestCodeGivesRootsTasksNoRights(t *testing.T) {
	t.Parallel()
	hosts := newLab(t).strangers(3)
	hosts[0].scagent("secret", "new").ok(t)
	inviter := hosts[0].agent("-name", "inviter")
	code := inviter.invite("-uses", "2").ShortCode

	guest := hosts[1].agent("-name", "guest", "-code", code)
	asRoot := hosts[2].agent("-name", "as-root", "-code", code, "-run-as", "root")
	assemble(t, patience, inviter, guest, asRoot)
	guest.stop()
	assemble(t, patience, inviter, asRoot, hosts[1].agent("-name", "guest"), hosts[1].agent("-name", "second"))

	for name, user := range map[string]string{"inviter": "root", "guest": "nobody", "second": "nobody", "as-root": "root"} {
		inviter.call("submit", "-on", name, "id", "-un").want(t, 0, user+"\n")
	}
}

func TestOpenAgentKeepsIdentityAndJobsWhenUpgraded(t *testing.T) {
	suite.Thorough(t)
	need(t, "git")
	t.Parallel()
	program := buildCommit(t, lastOpenRelease)
	h := newLab(t).hosts(1)[0]

	old := installation{(&agent{host: h, process: start(t, h.Command(program, "agent", "-name", "solo"))}).up(), program}
	id := old.member("solo").ID
	done := old.detach("submit", "echo", "before")
	old.run("wait", done).ok(t)
	later := old.detach("submit", "-at", "+24h", "true")
	waiting := old.detach("submit", "-after-any", later, "id", "-un")
	old.stop()
	h.sh("test ! -e /etc/scagent/secret").ok(t)

	a := h.agent("-name", "solo")
	if now := a.member("solo").ID; now != id {
		t.Errorf("the agent has the id %s, want %s", now, id)
	}
	if info := decode[struct{ Posture string }](t, a.call("info", "-json").ok(t)); info.Posture != "secured" {
		t.Errorf("the posture is %q, want secured", info.Posture)
	}

	a.call("logs", done).want(t, 0, "before\n")
	a.call("cancel", later).ok(t)
	a.call("wait", waiting).ok(t)
	a.call("logs", waiting).want(t, 0, "nobody\n")
}

func TestDoctorAndConfigShowCreateNoSecret(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	h := l.hosts(1)[0]
	find := "find /etc/scagent /var/lib " + l.dir + " -name '*secret*'"

	h.finds("no-agent")
	h.scagent("config", "show").ok(t)
	h.sh(find).want(t, 0, "")

	h.scagent("submit", "-local", "true").ok(t)
	h.agent("-open").stop()
	h.sh(find).want(t, 0, "")

	h.agent()
	h.sh("head -n 1 /etc/scagent/secret").want(t, 0, "# only on this host\n")
}

// script starts an interpreter that can use the packages for Node.js and Python, with a program.
func (h *host) script(interpreter, name, text string) *process {
	t := h.lab.t
	t.Helper()
	packages, err := filepath.Abs("../../agent/client")
	if err != nil {
		t.Fatal(err)
	}

	cmd := h.Command(interpreter, h.lab.file(name, text))
	cmd.Env = append(cmd.Env, "SCAGENT_PROGRAM="+binary(t), "PACKAGE="+packages+"/node", "PYTHONPATH="+packages+"/python", "PYTHONDONTWRITEBYTECODE=1")
	return start(t, cmd)
}

func TestTaskSubmitsToItsOwnPool(t *testing.T) {
	t.Parallel()

	for name, flags := range map[string][]string{"private": {"-run-as", "root"}, "open": {"-open", "-run-as", "root"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newLab(t).strangers(1)[0]
			a := h.agent(append(flags, "-name", "solo", "-slots", "2", "-cluster", "lab")...)

			inner := `echo "$SCAGENT_POOL_SECRET_FILE$SCAGENT_OPEN $SCAGENT_CLUSTER"`
			want := map[string]string{"private": "/etc/scagent/secret lab\n", "open": "true lab\n"}[name]
			a.call("submit", "-shell", inner).want(t, 0, want)
			a.call("submit", "--", binary(t), "submit", "echo", "nested").want(t, 0, "nested\n")
		})
	}
}

func TestNodeProgramJoinsOpenPool(t *testing.T) {
	need(t, "node")
	t.Parallel()
	hosts := newLab(t).strangers(2)
	hosts[1].agent("-name", "open", "-open")

	hosts[0].script("node", "main.js", `
		const master = require(process.env.PACKAGE).createMaster({ open: true, waitWorkers: 3600_000 });
		master.sendTaskTo(undefined, () => process.env.SCAGENT_NODE).then(console.log).finally(() => master.close());
	`).await().want(t, 0, "open\n")
	hosts[0].sh("test ! -e /etc/scagent/secret").ok(t)
}

func TestLonelyNodeProgramSaysWhy(t *testing.T) {
	need(t, "node")
	t.Parallel()
	hosts := newLab(t).strangers(2)
	hosts[1].agent()

	p := hosts[0].script("node", "main.js", "require(process.env.PACKAGE).createMaster().sendTaskTo(undefined, () => 1);")
	for _, words := range lonely {
		p.err.await(t, words)
	}
}

func TestLonelyPythonProgramSaysWhy(t *testing.T) {
	python := pythonWithCloudpickle(t)
	t.Parallel()
	hosts := newLab(t).strangers(2)
	hosts[1].agent()

	p := hosts[0].script(python, "main.py", "import scagent\nscagent.Executor().submit(abs, -1).result()\n")
	for _, words := range lonely {
		p.err.await(t, words)
	}
}
