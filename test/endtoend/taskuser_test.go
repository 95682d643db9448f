//go:build integration && linux

package endtoend

import (
	"fmt"
	"os"
	osuser "os/user"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// An agent of root runs with the default secret, with a chosen one, and with none. Tasks of each kind that runs as a process print
// their user and the owner of their directory.
func TestUserOfTasksDependsOnSecretAndRunAs(t *testing.T) {
	t.Parallel()
	need(t, "git")
	const other = "daemon" // a user of every system
	l := newLab(t)
	l.shareMounts()
	secret := filepath.Join(l.dir, "secret")
	l.host().scagent("secret", "new", "-secret-file", secret).ok(t)
	const whoami = "echo $(id -u) $(id -g) $(id -G) $(stat -c '%u %a' $HOME) $(stat -c %u .)"
	script := l.file("whoami.sh", whoami+"\n")
	made := l.host().sh(`set -e; cd ` + l.dir + `; git init -q repository; cd repository; echo "` + strings.ReplaceAll(whoami, "$", `\$`) + `" > whoami.sh; git add .
		git -c user.name=t -c user.email=t@localhost commit -q -m one`)
	made.ok(t)

	for _, c := range []struct {
		name string
		args []string
		user string
	}{
		{"default", nil, "nobody"},
		{"default, as another", []string{"-run-as", other}, other},
		{"default, as root", []string{"-run-as", "root"}, "root"},
		{"open", []string{"-open"}, "nobody"},
		{"open, as another", []string{"-open", "-run-as", other}, other},
		{"secured", []string{"-secret-file", secret}, "root"},
		{"secured, as another", []string{"-secret-file", secret, "-run-as", other}, other},
		{"secured, as another by number", []string{"-secret-file", secret, "-run-as", lookup(t, other).Uid}, other},
		{"insecure", []string{"-insecure"}, "nobody"},
	} {
		l.run(t, c.name, func(t *testing.T) {
			if c.name != "default" && c.name != "secured, as another" {
				suite.Long(t)
			}
			u := lookup(t, c.user)
			h := l.hosts(1)[0]
			a := h.agent(c.args...)
			want := fmt.Sprintf("%s %s %s %s 700 %s\n", u.Uid, u.Gid, u.Gid, u.Uid, u.Uid)
			if c.user == "root" { // it keeps its supplementary groups
				want = fmt.Sprintf("0 0 %s 0 700 0\n", strings.TrimSpace(h.sh("id -G").ok(t)))
			}
			h.scagent("submit", "--", "id", "-u").want(t, 0, u.Uid+"\n")
			h.scagent("submit", "-shell", whoami).want(t, 0, want)
			h.scagent("submit", "-file", script).want(t, 0, want)
			h.scagent("submit", "-git", "file://"+l.dir+"/repository", "--", "sh", "whoami.sh").want(t, 0, want)

			trust := "as user " + c.user
			if line := a.err.await(t, "scagent: ", " can run tasks here "); !strings.Contains(line, trust) {
				t.Errorf("at its start the agent says %q, want %q in it", line, trust)
			}
			if out := h.scagent("info").ok(t); !strings.Contains(out, trust) {
				t.Errorf("info does not say %q:\n%s", trust, out)
			}
			if r := h.scagent("members"); r.status != 0 || r.stderr != "" {
				t.Errorf("%s\nwant no warning", r)
			}
		})
	}
}

func lookup(t testing.TB, name string) *osuser.User {
	t.Helper()
	u, err := osuser.Lookup(name)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

func TestOnlyRootRunsTasksAsOthers(t *testing.T) {
	suite.Long(t)
	t.Parallel()
	need(t, "setpriv")
	l := newLab(t)
	h := l.host()
	u := lookup(t, "daemon")
	uid, err := strconv.Atoi(u.Uid)
	if err != nil {
		t.Fatal(err)
	}
	run := filepath.Join(l.dir, "run")
	if err := os.Mkdir(run, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(run, uid, uid); err != nil {
		t.Fatal(err)
	}
	h.Env = []string{"XDG_RUNTIME_DIR=" + run}
	as := func(args ...string) *process {
		return start(t, h.Command(append([]string{"setpriv", "--reuid", u.Uid, "--regid", u.Gid, "--clear-groups", binary(t), "agent", "-state-dir", run + "/state"}, args...)...))
	}
	as("-run-as", "nobody").await().complains(t, 1, "-run-as nobody", "must run as root")
	as("-run-as", "no such user").await().complains(t, 1, "-run-as", "no such user")
	h.scagent("agent", "-run-as", "no such user").complains(t, 1, "-run-as", "no such user")
	a := &agent{process: as("-run-as", "daemon"), host: h} // runs tasks as its own user
	a.up()
	a.call("submit", "--", "id", "-u").want(t, 0, u.Uid+"\n")
}
