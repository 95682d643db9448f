//go:build integration && unix

package scenarios

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/files/inplace"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// withLargeResults runs a test in a project whose last job has made the large files a and d/b.
func withLargeResults(t *testing.T, test func(*testing.T, *projectPool)) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,src,1")
		p.job("write,src,2 mkdir,d large,a,a large,d/b,b")
		test(t, p)
	})
}

// job runs steps on n2, once the disk's clock has passed the delivery of the last job.
func (p *projectPool) job(steps string) (said string) {
	p.t.Helper()
	p.edit("")
	return p.run(0, "submit -project -on n2 edit %s", steps)
}

// large describes the contents that the step of that name writes, as filesBelow does.
func large(value string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Repeat(value, 1<<20))))
}

func (p *projectPool) wantListed(said, want string) {
	p.t.Helper()
	if !strings.Contains(said, "["+want+"]") {
		p.t.Errorf("the task has printed %q, want [%s]", said, want)
	}
}

func (p *projectPool) stat(name string) fs.FileInfo {
	p.t.Helper()
	info, err := os.Lstat(filepath.Join(p.top, name))
	p.must(err)
	return info
}

func TestLargeResultsReturnAsTheyCame(t *testing.T) {
	withLargeResults(t, func(t *testing.T, p *projectPool) {
		p.edit("large,mine,m chmod,d,555")
		defer p.edit("chmod,d,755")

		p.wantListed(p.job("list"), filesBelow(p.top))

		p.edit("append,a,edited")
		p.wantListed(p.job("list"), filesBelow(p.top))

		p.wantListed(p.run(0, "submit -project -on n3 edit list"), filesBelow(p.top))

		p.wantListed(p.run(0, "map -project -on n2 edit ::: list"), filesBelow(p.top))
	})
}

func TestChangesToLargeResultsAreApplied(t *testing.T) {
	withLargeResults(t, func(t *testing.T, p *projectPool) {
		p.job("large,a,2 mv,d,e")
		p.wantFiles("a=" + large("2") + " e/b=" + large("b") + " src=2")

		p.job("rm,a chmod,e/b,600")
		p.wantFiles("e/b(600)=" + large("b") + " src=2")
	})
}

func TestLargeResultThatChangedLocallyIsAConflict(t *testing.T) {
	for edit, want := range map[string]string{
		"large,a,u": "a=" + large("u") + " ",
		"rm,a":      "",
	} {
		t.Run(edit, func(t *testing.T) {
			withLargeResults(t, func(t *testing.T, p *projectPool) {
				p.meanwhile = func() { p.edit(edit) }
				if got := p.line("submit -project -on n2 edit pause large,a,2"); got.status == 0 {
					t.Errorf("the job has succeeded: %+v", got)
				}
				p.wantFiles("CONFLICT/a=" + large("2") + " " + want + "d/b=" + large("b") + " src=2")
			})
		})
	}
}

func TestRewrittenResultOnlyGetsItsNewTime(t *testing.T) {
	withLargeResults(t, func(t *testing.T, p *projectPool) {
		inplace.AfterStep = func() {
			if staged, _ := filepath.Glob(filepath.Join(p.top, filetree.TemporaryPrefix+"*", filetree.TemporaryPrefix+"*")); len(staged) > 0 {
				t.Errorf("the command has downloaded %q", staged)
			}
		}

		before := p.stat("a").ModTime()
		p.job("large,a,a")
		if after := p.stat("a").ModTime(); !after.After(before) {
			t.Errorf("the file's time has gone from %v to %v", before, after)
		}

		p.job("list")
	})
}

func TestRewrittenResultKeepsALocalEdit(t *testing.T) {
	withLargeResults(t, func(t *testing.T, p *projectPool) {
		p.meanwhile = func() { p.edit("large,a,u") }
		p.job("pause large,a,a")
		p.wantFiles("a=" + large("u") + " d/b=" + large("b") + " src=2")
	})
}

func TestHardLinkedResultsAreSentAgain(t *testing.T) {
	withLargeResults(t, func(t *testing.T, p *projectPool) {
		p.job("large,a,2 hardlink,z,a hardlink,d/c,d/b")
		p.wantFiles("a=" + large("2") + " d/b=" + large("b") + " d/c=" + large("b") + " src=2 z=" + large("2"))
		if !os.SameFile(p.stat("a"), p.stat("z")) {
			t.Error("a and z aren't the same file")
		}

		p.wantListed(p.job("list"), filesBelow(p.top))
	})
}

func TestModeReachesAResultWhoseOtherNameIsReplaced(t *testing.T) {
	withLargeResults(t, func(t *testing.T, p *projectPool) {
		p.job("large,a,2 hardlink,z,a")
		p.job("large,a,3 chmod,z,755")
		p.wantFiles("a=" + large("3") + " d/b=" + large("b") + " src=2 z(755)=" + large("2"))
	})
}

func TestFetchSelectsTheSecondNameOfALargeResult(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		id := p.runDetached("-on n2 -project", "large,a,1 hardlink,z,a")
		p.run(0, "fetch %s z", id)
		p.wantFiles("z=" + large("1"))
	})
}

func TestRetryReplacesLargeResults(t *testing.T) {
	withLargeResults(t, func(t *testing.T, p *projectPool) {
		p.edit("")
		p.run(1, "submit -project -on n2 edit list append,missing,1")

		p.edit("write,a,small rm,d write,missing,0")
		p.wantListed(p.run(0, "retry -project -wait last"), "a=small missing=0 src=2")
	})
}

func TestLargeResultsAreUploadedIfNoHostHasThem(t *testing.T) {
	withLargeResults(t, func(t *testing.T, p *projectPool) {
		blobs, _ := filepath.Glob(filepath.Join(p.dir, "*", "blobs", "*"))
		if len(blobs) == 0 {
			t.Fatal("found no blobs")
		}
		for _, blob := range blobs {
			p.must(os.Remove(blob))
		}

		p.wantListed(p.job("list"), filesBelow(p.top))
	})
}
