//go:build integration && linux

package endtoend

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestTrackerIsReachedByItsName(t *testing.T) {
	suite.Thorough(t)
	t.Parallel()
	need(t, "curl")

	l := newLab(t)
	hosts := l.apart(2)
	tracker, far := hosts[0], hosts[1]
	far.sh("mount --bind " + l.file("hosts", "10.77.1.2 tracker.host\n") + " /etc/hosts").ok(t)

	secret := filepath.Join(l.dir, "secret")
	tracker.scagent("secret", "new", "-secret-file", secret).ok(t)
	tracker.agent("-name", "first", "-role", "tracker,worker", "-secret-file", secret)

	l.run(t, "without the secret, the cure is named", func(t *testing.T) {
		stranger := far.agent("-join", "tracker.host")
		stranger.err.await(t, "can't join tracker.host", "scagent join -code CODE -join tracker.host")

		if r := stranger.call("members"); !containsAll(r.stderr, []string{"can't join tracker.host: ", "\nscagent: hint: get a code with"}) {
			t.Errorf("%s\nwant the cure", r)
		}
	})

	l.run(t, "curl works as the help prints it", func(t *testing.T) {
		help := far.scagent("help", "secret").ok(t)
		example, _, _ := strings.Cut(help[strings.Index(help, "scagent secret ca >"):], "\n\n")

		far.Env = append(far.Env, "SCAGENT_SECRET_FILE="+secret, "PATH="+filepath.Dir(binary(t))+":"+os.Getenv("PATH"))
		if list := far.sh("cd " + l.dir + "\n" + example).ok(t); !strings.Contains(list, "10.77.1.2") {
			t.Errorf("the tracker lists %q, want its own address", list)
		}
	})
}

func TestCommandsFindJobOfProgramInAnotherPool(t *testing.T) {
	suite.Thorough(t)
	t.Parallel()

	l := newLab(t)
	shop := filepath.Join(l.dir, "shop")
	if out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", shop, "./testdata/shop").CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}

	h := l.hosts(1)[0]
	id := strings.TrimPrefix(start(t, h.Command(shop)).out.await(t, "job "), "job ")
	plain := h.agent()

	h.scagent("status", id[len(id)-8:]).ok(t)
	h.scagent("cancel", id).ok(t)

	h.scagent("leave").ok(t)
	plain.await()

	if status := h.scagent("status", id).ok(t); !strings.Contains(status, "cancelled") {
		t.Errorf("after the agent has left, the program says %q; want its cancelled job", status)
	}
}
