package sandbox_test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/test/harness/suite"
)

// newDataPlace returns a place with the file data/a and the directory data/sub.
func newDataPlace(t *testing.T) place {
	p := newPlace(t)
	p.mkdir("data")
	p.mkdir("data/sub")
	p.write("data/a", "1\n", 0o644)
	return p
}

// imageWith returns an image that shows a directory of the place at each target.
func (p place) imageWith(source string, targets ...string) *sandbox.Box {
	b := p.image()
	for _, target := range targets {
		b.Image.HostDirs = append(b.Image.HostDirs, sandbox.HostDir{Name: source, Source: p.dir + "/" + source, Target: target})
	}
	return b
}

func (p place) link(name, target string) {
	must(p.T, os.Symlink(target, p.dir+"/"+name))
	p.own(name)
}

// cannotMount checks that no program starts in the Box.
func (p place) cannotMount(b *sandbox.Box, reason string) {
	p.Helper()
	_, err := process.Run(p.Context(), tool(b))

	var e *process.Error
	if !errors.As(err, &e) || e.Code != tasks.SetupFailed || !strings.Contains(e.Text, reason) {
		p.Errorf("Run with %v = %v, want a failed setup with %q", b.Image.HostDirs, err, reason)
	}
}

func TestHostDirIsReadOnlyAtItsTargets(t *testing.T) {
	p := newDataPlace(t)
	b := p.imageWith("data", "/new/d/sub", "/new/d", "/tmp/d", "/dev/shm/d")

	p.prints(tool(b, "cat /new/d/a", "cat /new/d/sub/a", "cat /tmp/d/a", "cat /dev/shm/d/a"), "1\n1\n1\n1\n")
	p.prints(tool(b, "write /new/d/a 2"), "open /new/d/a: read-only file system\n")
	p.has(p.dir+"/data/a", "1\n")
}

func TestLinksAroundAHostDirStayInTheImage(t *testing.T) {
	p := newDataPlace(t)
	p.mkdir("host")
	p.write("host/b", "2\n", 0o644)
	p.link("data/up", "../host")
	p.link("data/absolute", p.dir+"/host")
	p.link("layer/out", p.dir+"/host")
	p.link("layer/in", "/bin")

	b := p.imageWith("data", "/out/d", "/in/d")
	p.prints(tool(b, "cat /out/d/a", "cat /bin/d/a", "ls /out/d/*/b"), "1\n1\n[]\n")
	if files, _ := os.ReadDir(p.dir + "/host"); len(files) != 1 {
		t.Errorf("the host's directory has %v", files)
	}
}

func TestHostDirCoversNothingThatTheTaskNeeds(t *testing.T) {
	p := newDataPlace(t)
	p.link("layer/work", "/task")
	p.link("layer/top", "..")

	for _, target := range []string{"/work/d", "/top", "/top/tmp", "/top/proc/1"} {
		p.cannotMount(p.imageWith("data", target), "which the task needs")
	}
	p.cannotMount(p.imageWith("data", "/d", "/d/new"), "inside another mount")
}

func TestSourceOfAHostDirIsCheckedAtTheStart(t *testing.T) {
	p := newDataPlace(t)
	p.link("swapped", "data")

	p.cannotMount(p.imageWith("swapped", "/d"), "replaced by a symbolic link")
	p.cannotMount(p.imageWith("swapped/sub", "/d"), "replaced by a symbolic link")
	p.cannotMount(p.imageWith("gone", "/d"), "no such directory")
	p.cannotMount(p.imageWith("data/a", "/d"), "isn't a directory")

	b := p.imageWith("data", "/d")
	b.Image.Private = []string{p.dir + "/gone", p.dir + "/swapped/a"}
	p.cannotMount(b, "the agent's own files")
}

func TestHostDirNeedsTheRightsOfTheTasksUser(t *testing.T) {
	suite.Requires(t, suite.Mounts)

	const group = 4321
	p := newDataPlace(t)
	must(t, os.Chown(p.dir+"/data", 0, group))
	must(t, os.Chmod(p.dir+"/data", 0o750))

	b := p.imageWith("data/sub", "/d")
	p.cannotMount(b, "permission denied; hint: give the user")

	s := tool(b, "ls /d")
	s.User.Groups = []uint32{group}
	p.prints(s, "[/d]\n")
}
