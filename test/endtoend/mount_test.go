//go:build integration && linux

package endtoend

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/test/harness/suite"
)

// dataSets makes the directories of TestMountShowsOnlyAllowedData in the current directory.
const dataSets = `set -e
	mkdir -p data/v1/disk data/v2 data/alias data/jail/proc data/keys other state
	mount -t tmpfs tmpfs data/v1/disk
	echo one >data/v1/a; echo two >data/v2/a; echo below >data/v1/disk/a
	ln -s v1 data/current; ln -s ../other data/out
	mount --bind state data/alias`

func TestMountShowsOnlyAllowedData(t *testing.T) {
	suite.Long(t)
	t.Parallel()
	need(t, "setpriv", "ldd")

	for _, name := range []string{"root", "daemon"} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t)
			h := l.host()
			u := lookup(t, name)
			image := savedImage(t, l, "sh", "cat")

			home := l.dir + "/home"
			data := home + "/data"
			secret := data + "/keys/secret"
			policy := l.file("policy.json", `{"images": "require", "mounts": ["`+data+`"]}`)

			h.sh("mkdir -m 755 " + home + " && cd " + home + " || exit; " + dataSets).ok(t)
			h.scagent("secret", "new", "-secret-file", secret).ok(t)
			h.sh("install -m 755 " + binary(t) + " " + home + "/program").ok(t)
			h.sh("chown -R " + u.Uid + ":" + u.Gid + " " + home).ok(t)
			h.sh("unshare --pid --fork mount -t proc proc " + data + "/jail/proc").ok(t)

			as := "setpriv --reuid " + u.Uid + " --regid " + u.Gid + " --clear-groups "
			if h.Run(as+"unshare --user --map-root-user --mount true") != nil {
				t.Skipf("user %s has no namespaces on this machine", name)
			}

			h.Env = []string{"HOME=" + home, "XDG_RUNTIME_DIR=" + home}
			a := &agent{host: h, process: start(t, h.Command("setpriv", "--reuid", u.Uid, "--regid", u.Gid, "--clear-groups",
				home+"/program", "agent", "-state-dir", home+"/state", "-secret-file", secret, "-policy", policy))}
			a.up()

			// A mount below the directory is read-only too.
			a.call("submit", "-image", image, "-mount", data+"/v1", "-shell",
				"cd "+data+"/v1; echo >disk/new || cat a disk/a").want(t, 0, "one\nbelow\n")

			// A setup sees the directory, and runs again for another one.
			withSetup := []string{"-image", image, "-mount", data + "/current:/d", "-setup", "cat /d/a >made", "--", "cat", "made", "/d/a"}
			a.call("submit", withSetup...).want(t, 0, "one\none\n")
			h.sh("ln -sfn v2 " + data + "/current").ok(t)
			a.call("submit", withSetup...).want(t, 0, "two\ntwo\n")

			// A refusal is one error of the run, not one for each input.
			a.call("map", "-image", image, "-mount", home+"/other", "--", "cat", ":::", "a", "b").want(t, 125, "")

			for dir, want := range map[string]string{
				"/../other": "mounts only",
				"/out":      "a link in its path leads outside",
				"/missing":  "no such directory",
				"/keys":     "the agent's own files",
				"/alias":    "the agent's own files",
				"/jail":     "the host's processes",
			} {
				r := a.call("submit", "-image", image, "-mount", data+dir+":/d", "-shell", "echo ran")
				r.want(t, 125, "")
				if !strings.Contains(r.stderr, want) {
					t.Errorf("%s\nwant %q", r, want)
				}
			}
		})
	}
}

func TestTasksGoToTheWorkerWithTheMountedDirectory(t *testing.T) {
	suite.Long(t)
	t.Parallel()
	need(t, "ldd")

	l := newLab(t)
	without, with := l.host(), l.host()
	l.connect("10.9.0", without, with)
	with.sh(fmt.Sprintf("set -e; mkdir %[1]s; mount -t tmpfs tmpfs %[1]s; mkdir %[1]s/data; echo x >%[1]s/data/a", l.dir+"/disk")).ok(t)

	a := without.agent("-name", "without")
	b := with.agent("-name", "with")
	assemble(t, time.Minute, a, b)

	image := savedImage(t, l, "cat")
	r := a.call("map", "-image", image, "-mount", l.dir+"/disk/data:/d", "--", "cat", "/d/{}", ":::", "a", "a", "a", "a", "a", "a")
	r.want(t, 0, strings.Repeat("x\n", 6))
	if strings.Count(r.stderr, "without won't get any more tasks") != 1 {
		t.Errorf("%s\nwant one notice about the worker without the directory", r)
	}

	// The master asks itself, or the other host.
	for _, master := range []*agent{a, b} {
		r = master.call("submit", "-all", "-image", image, "-mount", l.dir+"/disk/data:/d", "--", "cat", "/d/a")
		r.ok(t)
		if !strings.Contains(r.stderr, "skipping some workers: without is unable to mount") {
			t.Errorf("%s\nwant that the worker without the directory is left out", r)
		}
	}
}

func TestKeepersRefuseAJobIfNoWorkerHasItsMount(t *testing.T) {
	suite.Long(t)
	t.Parallel()
	need(t, "ldd")

	l := newKeptLab(t, 0)
	l.leader()

	r := l.finish(l.desk.begin("submit", "-detach", "-all", "-image", savedImage(t, l.lab, "cat"), "-mount", l.dir+"/missing:/d", "--", "cat"))
	r.want(t, 125, "")
	if !strings.Contains(r.stderr, "worker is unable to mount") {
		t.Errorf("%s\nwant the worker and its reason", r)
	}
}
