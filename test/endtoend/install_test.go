//go:build integration && linux

package endtoend

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// fakeSystemctl replaces systemctl and the service manager on hosts of these tests. It runs
// ExecStart of the unit, and keeps its pid, its log and a list of the requests in one directory.
const fakeSystemctl = `#!/bin/sh
units=/etc/systemd/system run=/run
for word; do case $word in
--user) units=$HOME/.config/systemd/user run=$XDG_RUNTIME_DIR; [ -w "$run" ] || exit 1 ;;
esac; done
for verb; do case $verb in -*) ;; *) break ;; esac; done
echo "$verb" >>$run/asked
pid=$(cat $run/scagent.pid 2>/dev/null)
case $verb in
is-active) [ -n "$pid" ] && kill -0 $pid 2>/dev/null ;;
show) echo "MainPID=$pid" ;;
restart | stop)
	[ -n "$pid" ] && kill $pid 2>/dev/null && while kill -0 $pid 2>/dev/null; do sleep 0.1; done
	rm -f $run/scagent.pid
	[ $verb = stop ] && exit
	line=$(sed -n 's/^ExecStart=//p' $units/scagent.service | sed "s,%h,$HOME,")
	variables=$(sed -n 's/^Environment=//p' $units/scagent.service | tr '\n' ' ')
	file=$(sed -n 's/^EnvironmentFile=//p' $units/scagent.service | sed "s,%h,$HOME,; s,%m,$(cat /etc/machine-id),")
	[ -z "$file" ] || { variables="$variables $(sed '/^#/d' "$file" | tr '\n' ' ')"; AGENT_OPTIONS=$(. "$file"; echo "$AGENT_OPTIONS"); }
	(eval "exec setsid env -i HOME=$HOME XDG_RUNTIME_DIR=$run PATH=/usr/bin:/bin $variables $line") </dev/null >>$run/log 2>&1 &
	echo $! >$run/scagent.pid ;;
esac
`

const fakeJournalctl = `#!/bin/sh
case $1 in --user) tail -n 10 $XDG_RUNTIME_DIR/log ;; *) tail -n 10 /run/log ;; esac
`

// site is a lab with sshd. Its first host is the operator's, which reaches the others by
// the names web1, web2 and so on, each at a port of 127.0.0.1.
type site struct {
	*lab
	operator *host
	web      []*host // web1 is web[0]
	dir      string  // of keys and configurations
}

func newSite(t *testing.T, n int) *site {
	t.Helper()
	need(t, "ssh", "sshd", "ssh-keygen", "setsid")
	l := newLab(t)
	all := l.hosts(1 + n)
	s := &site{lab: l, operator: all[0], web: all[1:], dir: filepath.Join(l.dir, "ssh")}
	if err := os.Mkdir(s.dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"host", "user"} {
		if out, err := exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", filepath.Join(s.dir, key)).CombinedOutput(); err != nil {
			t.Fatalf("ssh-keygen: %v\n%s", err, out)
		}
	}
	s.write("sshd_config", "HostKey %[1]s/host\nAuthorizedKeysFile %[1]s/user.pub\nStrictModes no\nUsePAM no\nPermitRootLogin prohibit-password\nPidFile none\n", s.dir)
	hostKey, err := os.ReadFile(s.dir + "/host.pub")
	if err != nil {
		t.Fatal(err)
	}
	s.ownFiles(s.operator)
	known, config := "", ""
	for i, h := range s.web {
		name := fmt.Sprintf("web%d", i+1)
		s.ownFiles(h)
		config += fmt.Sprintf("Host %s\n  Port %d\n  HostKeyAlias %[1]s\n", name, s.serve(h))
		known += name + " " + string(hostKey)
	}
	config += fmt.Sprintf("Host stranger\n  Port %d\n  HostKeyAlias stranger\n", s.serve(s.web[0])) // its key is not known
	s.write("known_hosts", "%s", known)
	s.write("config", "%sHost *\n  HostName 127.0.0.1\n  IdentityFile %s/user\n  IdentitiesOnly yes\n  UserKnownHostsFile %[2]s/known_hosts\n  GlobalKnownHostsFile /dev/null\n", config, s.dir)
	return s
}

// write writes a file beside the keys.
func (s *site) write(name, format string, a ...any) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, name), fmt.Appendf(nil, format, a...), 0o644); err != nil {
		s.t.Fatal(err)
	}
}

// ownFiles gives a host its own copies of the directories to which install writes, and the programs
// that replace systemd.
func (s *site) ownFiles(h *host) {
	s.t.Helper()
	s.write("systemctl", "%s", fakeSystemctl)
	s.write("journalctl", "%s", fakeJournalctl)
	if err := h.Run(`set -e
mkdir -p /run/sshd /run/systemd/system /run/own/local/bin
cp -a /etc /run/own/etc
rm -rf /run/own/etc/scagent /run/own/etc/systemd/system/scagent.service
mount --bind /run/own/etc /etc
mkdir -p /etc/systemd/system
mount --bind /run/own/local /usr/local
mount -t tmpfs tmpfs /home
mount -t tmpfs tmpfs /root
install -m 755 ` + s.dir + `/systemctl ` + s.dir + `/journalctl /usr/local/bin
ln -s /bin/false /usr/local/bin/loginctl`); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { h.Run("/usr/local/bin/systemctl stop") })
}

// serve makes the sshd of a host reachable at a port of 127.0.0.1 on the operator's host, as inetd
// would, and returns the port.
func (s *site) serve(h *host) int {
	s.t.Helper()
	sshd, err := exec.LookPath("sshd")
	if err != nil {
		s.t.Fatal(err)
	}
	var l net.Listener
	s.operator.inside(func() { l, err = net.Listen("tcp", "127.0.0.1:0") })
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			f, err := conn.(*net.TCPConn).File()
			conn.Close()
			if err != nil {
				continue
			}
			cmd := h.Command(sshd, "-i", "-f", s.dir+"/sshd_config")
			cmd.Stdin, cmd.Stdout = f, f
			cmd.SysProcAttr = &syscall.SysProcAttr{}
			processes.Use(cmd.SysProcAttr)
			if cmd.Start() == nil { // otherwise ssh reports that the connection was closed
				go cmd.Wait()
			}
			f.Close()
		}
	}()
	return l.Addr().(*net.TCPAddr).Port
}

// install runs scagent install on the operator's host.
func (s *site) install(args ...string) *result {
	s.t.Helper()
	p := s.operator.start(append([]string{"install", "-ssh", "ssh -F " + s.dir + "/config"}, args...)...)
	<-p.done // on a busy machine this can take longer than patience
	return p.await()
}

// asked returns how often the host's service manager received a request.
func (s *site) asked(h *host, verb string) int {
	s.t.Helper()
	b, err := os.ReadFile(h.Path("/run/asked"))
	if err != nil {
		s.t.Fatal(err)
	}
	return strings.Count(string(b), verb+"\n")
}

// The host has a real sshd, and a program that replaces systemd.
func TestInstallStartsAnAgentOverSSH(t *testing.T) {
	suite.Long(t)
	s := newSite(t, 1)
	web1 := s.web[0]
	r := s.install("root@web1")
	if out := r.ok(t); !containsAll(out, []string{"root@web1: agent ", " is up at 10.77.0.2:44201, version ", "; new: program, secret, service\n"}) || r.stderr != "scagent: root@web1: options: none (tasks run as user nobody)\nscagent: the agent is up on 1 of 1 host\n" {
		t.Fatal(r)
	}
	pid := web1.sh("cat /run/scagent.pid").ok(t)
	if r = s.install("root@web1"); !strings.Contains(r.ok(t), "; nothing is new\n") || web1.sh("cat /run/scagent.pid").ok(t) != pid {
		t.Errorf("the second time: %s\nwant the same agent", r)
	}

	// The operator's commands are in the pool that install has created.
	s.operator.scagent("submit", "-q", "--", "id", "-un").want(t, 0, "nobody\n")

	const kept = "kept the jobs in /var/lib/scagent and the secret in /etc/scagent/secret\n"
	s.operator.scagent("uninstall", "-ssh", "ssh -F "+s.dir+"/config", "root@web1").want(t, 0, "root@web1: removed the service and /usr/local/bin/scagent; "+kept)
	web1.sh("! kill -0 " + strings.TrimSpace(pid) + " && test -s /etc/scagent/secret -a ! -e /usr/local/bin/scagent").ok(t)
}

func TestInstallOnSeveralHosts(t *testing.T) {
	suite.Long(t)
	s := newSite(t, 2)
	web1, web2 := s.web[0], s.web[1]
	s.operator.scagent("secret", "new").ok(t)
	s.operator.start("agent", "-no-multicast").err.await(t, "is up at")
	secret := s.operator.sh("cat /etc/scagent/secret").ok(t)

	// The targets are a root login, a user with sudo, a host with an unknown key, and a user who
	// cannot log in.
	web2.sh(`set -e
echo 'bob:x:4242:4242::/home/bob:/bin/sh' >>/etc/passwd
echo 'bob:*:1::::::' >>/etc/shadow
install -d -o 4242 /home/bob
echo 'bob ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/bob
chmod 440 /etc/sudoers.d/bob`).ok(t)
	r := s.install("root@web1", "bob@web2", "root@stranger", "eve@web2")
	if r.status != 1 || !strings.HasSuffix(r.stderr, "scagent: the agent is up on 2 of 4 hosts\n") || !containsAll(r.stdout, []string{
		"root@web1: agent ", "is up at 10.77.0.2:44201", "bob@web2: agent ", "is up at 10.77.0.3:44201", "; new: program, secret, service\n",
		"root@stranger: its ssh host key is unknown\n  hint: ", "eve@web2: the host accepted none of your ssh keys\n  hint: "}) {
		t.Fatal(r)
	}
	for _, h := range s.web {
		if got := h.sh("cat /etc/scagent/secret").ok(t); got != secret {
			t.Errorf("the secret there is %q, want that of the operator's host", got)
		}
		if got := h.sh("stat -c '%a %U' /etc/scagent/secret /usr/local/bin/scagent").ok(t); got != "600 root\n755 root\n" {
			t.Errorf("modes and owners are %q", got)
		}
	}
	eventually(t, patience, "the pool of the operator's agent has all", func() (bool, any) {
		out := s.operator.scagent("members", "-status", "alive", "-json").stdout
		return strings.Count(out, `"status":"alive"`) == 3, out
	})

	// Other options lead to a new unit and a restart. The program is not copied again.
	if out := s.install("root@web1", "-binary", binary(t), "--", "-name", "web 1", "-data", `note="a  b"`, "-no-multicast").ok(t); !containsAll(out, []string{`agent "web 1" is up`, "; new: service\n"}) {
		t.Errorf("with other options: %s", out)
	}
	if out := web1.scagent("data").ok(t); out != `{"note":"a  b"}`+"\n" {
		t.Errorf("the data of the agent is %s", out)
	}
	if n := s.asked(web1, "restart"); n != 2 {
		t.Errorf("the service manager was asked for %d starts, want 2", n)
	}

	// If an agent does not come up, install shows the reason from its log.
	web1.sh("mkdir -p /run/nowhere && touch /run/nowhere/file").ok(t)
	r = s.install("root@web1", "--", "-state-dir", "/run/nowhere/file")
	if r.status != 1 || !containsAll(r.stdout, []string{"root@web1: the agent didn't start, and its log ends with:\n", "\n  ", "/run/nowhere/file"}) {
		t.Errorf("an agent that does not come up: %s", r)
	}
}

func TestInstallForAUserWithoutRights(t *testing.T) {
	suite.Long(t)
	s := newSite(t, 1)
	web1 := s.web[0]
	web1.sh(`set -e
echo 'ann:x:4243:4243::/home/ann:/bin/sh' >>/etc/passwd
echo 'ann:*:1::::::' >>/etc/shadow
install -d -o 4243 /home/ann`).ok(t)
	r := s.install("ann@web1")
	if r.status != 1 || !containsAll(r.stdout, []string{"ann@web1: installed the binary, but found no service manager", "nohup .local/bin/scagent agent"}) {
		t.Fatalf("without a user manager: %s", r)
	}
	web1.sh("install -d -m 700 -o 4243 /run/user/4243").ok(t) // makes the fake user manager answer
	defer web1.Run("kill $(cat /run/user/4243/scagent.pid)")
	if out := s.install("ann@web1").ok(t); !containsAll(out, []string{"ann@web1: agent ", " is up at ", "; new: service"}) {
		t.Errorf("with a user manager: %s", out)
	}
	if out := web1.sh("ls /usr/local/bin /etc/scagent; stat -c %U /proc/$(cat /run/user/4243/scagent.pid)").stdout; out != "/usr/local/bin:\njournalctl\nloginctl\nsystemctl\nann\n" {
		t.Errorf("outside of the home directory, and the user of the agent: %q", out)
	}
}

func TestInstallOnThisMachine(t *testing.T) {
	suite.Long(t)
	need(t, "setpriv")
	s := newSite(t, 1)
	h := s.web[0]

	// Bob could use sudo, has directories of his own choice, and has put the binary in its place.
	h.sh(`set -e
echo 'bob:x:4242:4242::/home/bob:/bin/sh' >>/etc/passwd
echo 'bob:*:1::::::' >>/etc/shadow
echo 'bob ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/bob
chmod 440 /etc/sudoers.d/bob
install -d -m 700 -o 4242 /run/user/4242
install -D ` + binary(t) + ` /home/bob/.local/bin/scagent
printf '#!/bin/sh\necho hello\n' >/home/bob/.local/bin/greet
chmod +x /home/bob/.local/bin/greet
chown -R 4242 /home/bob`).ok(t)
	defer h.Run("kill $(cat /run/user/4242/scagent.pid)")

	const asBob = "cd /; exec setpriv --reuid 4242 --regid 4242 --clear-groups env -i HOME=/home/bob XDG_RUNTIME_DIR=/run/user/4242" +
		" XDG_CONFIG_HOME=/home/bob/config XDG_STATE_HOME=/home/bob/state PATH=/home/bob/.local/bin:/usr/local/bin:/usr/bin:/bin "
	bob := func(line string) *result { return h.sh(asBob + line) }

	inTerminal := start(t, h.Command("sh", "-c", asBob+"scagent agent"))
	inTerminal.err.await(t, "is up at")
	job := strings.TrimSpace(bob("scagent submit -q -detach -- echo before").ok(t))
	bob("scagent wait " + job).ok(t)
	if r := bob("scagent install"); r.status != 1 || !containsAll(r.stdout, []string{"is already running", "scagent leave"}) {
		t.Fatalf("beside a running agent: %s", r)
	}
	bob("scagent leave").ok(t)
	inTerminal.await()

	if r := bob("scagent install"); !containsAll(r.ok(t), []string{"localhost: agent ", "; new: service"}) || !strings.Contains(r.stderr, "options: none (tasks run as user bob)") {
		t.Fatal(r)
	}
	bob("scagent logs "+job).want(t, 0, "before\n")
	bob("scagent submit -q -- greet").want(t, 0, "hello\n")

	// A binary that Bob replaces himself is used after the next install.
	pid := h.sh("cat /run/user/4242/scagent.pid").ok(t)
	h.sh("cd /home/bob/.local/bin && cp -p scagent next && mv next scagent").ok(t)
	bob("scagent install").ok(t)
	if h.sh("cat /run/user/4242/scagent.pid").ok(t) == pid {
		t.Errorf("the agent still runs the old binary")
	}

	// The secret is still replaceable, so the service can join a pool.
	s.operator.start("agent").err.await(t, "is up at")
	var invitation struct {
		Code string `json:"short_code"`
	}
	if err := json.Unmarshal([]byte(s.operator.scagent("invite", "-json").ok(t)), &invitation); err != nil {
		t.Fatal(err)
	}
	bob("scagent join -code " + invitation.Code).ok(t)
	eventually(t, patience, "the service is in the operator's pool", func() (bool, any) {
		out := s.operator.scagent("members", "-status", "alive", "-json").stdout
		return strings.Count(out, `"status":"alive"`) == 2, out
	})

	bob("scagent uninstall").want(t, 0, "localhost: removed the service, but not /home/bob/.local/bin/scagent, which was there before it"+
		"; kept the jobs in /home/bob/state/scagent and the secret in /home/bob/config/scagent/secret\n")
	h.sh("test ! -e /etc/scagent -a ! -e /home/bob/.config/scagent -a -x /home/bob/.local/bin/scagent").ok(t)
}

// OpenRC's supervisor starts an agent again after every exit status, so the agent has to end it.
func TestLeaveEndsSupervisorOfOpenRC(t *testing.T) {
	suite.Long(t)
	h := newLab(t).host()
	supervisor := h.lab.dir + "/supervise-daemon"
	h.sh("cp $(readlink -f /bin/sh) " + supervisor).ok(t)
	const script = `trap "echo ended; exit 0" TERM; $0 agent -no-multicast 2>/dev/null & until $0 leave 2>/dev/null; do sleep 0.1; done; wait; :`
	h.sh(supervisor+" -c '"+script+"' "+binary(t)).want(t, 0, "ended\n")
}
