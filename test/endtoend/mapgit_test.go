//go:build integration && linux

package endtoend

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// committedProject returns a repository with the file f, on a host whose agent has one slot.
func committedProject(t *testing.T) *project {
	t.Helper()
	suite.Long(t)
	need(t, "git")

	p := newProject(setupPool(newLab(t), 1, 1, true)[0].host)
	p.write("f", "committed\n")
	p.sh("git init -q -b main && git add . && git -c user.name=t -c user.email=t@localhost commit -q -m one")
	return p
}

func TestTasksOfAMapShareOneClone(t *testing.T) {
	p := committedProject(t)

	out := p.sh(`scagent map -k -git . -pre 'cat f' -out f -out-dir .git/out -- sh -c 'echo $0 > f; pwd' ::: 1 2 3`)
	lines := strings.Fields(out)
	if len(lines) != 6 || strings.Count(out, "committed\n") != 3 || lines[3] != lines[5] {
		t.Errorf("want the committed file in each task, and one path for the last two:\n%s", out)
	}
	if got := p.sh("cat .git/out/*/f"); got != "1\n2\n3\n" {
		t.Errorf("the outputs are %q", got)
	}
}

func TestCloneInAnImageIsComplete(t *testing.T) {
	p := committedProject(t)

	// The image has the host's sh and git, with their libraries.
	image := newProject(p.host)
	image.write("manifest.json", `[{"Config":"config.json","Layers":["layer.tar"]}]`)
	image.sh(`tar -chf layer.tar /bin/sh /usr/bin/git $(ldd /bin/sh /usr/bin/git | grep -o '/[^ ]*\.so[^ ]*' | sort -u)`)
	digest := strings.Fields(image.sh("sha256sum layer.tar"))[0]
	image.write("config.json", fmt.Sprintf(`{"os":"linux","architecture":%q,"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}`, runtime.GOARCH, digest))
	image.sh("tar -cf image.tar manifest.json config.json layer.tar")

	out := p.sh("scagent submit -git . -image " + image.dir + "/image.tar -pre pwd -- git show HEAD:f")
	if want := "/task\ncommitted\n"; out != want {
		t.Errorf("the task printed %q, want %q", out, want)
	}
}
