package gitdir

import (
	"os/exec"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestRefreshedIndexStagesSame(t *testing.T) {
	suite.Needs(t, "git")
	suite.Needs(t, "sh")

	for _, c := range []struct{ hash, version string }{{"sha1", "3"}, {"sha1", "4"}, {"sha256", "3"}} {
		dir := t.TempDir()
		indexAfter := func(line string) []byte {
			cmd := exec.Command("sh", "-ec", line+"; cat .git/index")
			cmd.Dir = dir
			index, err := cmd.Output()
			if err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			return index
		}

		first := indexAfter("git init -q --object-format=" + c.hash + "; touch a ab c; git add a ab; git add -N c; git update-index --index-version " + c.version)
		if !StagesSame(first, indexAfter("touch -t 200001010000 a; git status >/dev/null")) {
			t.Errorf("%v: a refreshed index differs", c)
		}
		if StagesSame(first, indexAfter("git update-index --chmod=+x ab")) {
			t.Errorf("%v: an index with another mode is the same", c)
		}
	}
}

func FuzzIndexIsReadWithinBounds(f *testing.F) {
	f.Add(append([]byte("DIRC\x00\x00\x00\x02\x00\x00\x00\x01"), make([]byte, 84)...))

	f.Fuzz(func(t *testing.T, index []byte) {
		if staged := stagedIn(index, 20); len(staged) > len(index) {
			t.Errorf("%d bytes give %d", len(index), len(staged))
		}
	})
}
