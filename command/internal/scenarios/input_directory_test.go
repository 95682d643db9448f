//go:build integration && unix

package scenarios

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/store/blob"
)

const directoryBytes = 100 * 60_000

// withDirectory runs a test in a directory that contains data, a large one with small files.
func withDirectory(t *testing.T, keepers []string, test func(*testing.T, *projectPool)) {
	inProjectPoolWith(t, keepers, func(t *testing.T, p *projectPool) {
		p.edit(noiseSteps("data", 100, 60_000))
		test(t, p)
	})
}

// listedData returns what a task lists if it gets the directory as its work directory.
func (p *projectPool) listedData() string {
	return ".tmp(700)/ " + filesBelow(filepath.Join(p.top, "data"))
}

func (p *projectPool) bytesInBlobs(node int) (n int64) {
	paths, err := filepath.Glob(filepath.Join(p.stateDir(node), "blobs", "*"))
	p.must(err)

	for _, path := range paths {
		if info, err := os.Stat(path); err == nil {
			n += info.Size()
		}
	}
	return n
}

func TestEditedDirectoryIsNotSentOrStoredAgain(t *testing.T) {
	withDirectory(t, nil, func(t *testing.T, p *projectPool) {
		p.run(0, "submit -on n2 -in data:. edit list")

		for _, edit := range []string{"append,data/7,more", "mv,data/8,data/renamed", "rm,data/50", "chmod,data/9,600"} {
			p.edit(edit)
			if sent, _ := p.costOf("submit -on n2 -in data:. edit list"); sent > smallChange {
				t.Errorf("after %s, %d bytes were sent; want at most %d", edit, sent, smallChange)
			}
			p.wantListed(p.run(0, "submit -on n2 -in data:. edit list"), p.listedData())
		}

		for _, node := range []int{submitter, 2} {
			if n := p.bytesInBlobs(node); n > 2*directoryBytes {
				t.Errorf("n%d stores %d bytes for five versions of %d", node, n, directoryBytes)
			}
		}
	})
}

func TestCopyOfAProjectIsNotSentAgain(t *testing.T) {
	withDirectory(t, nil, func(t *testing.T, p *projectPool) {
		p.run(0, "submit -on n2 -in data edit list")
		if sent, _ := p.costOf("submit -on n2 -project edit list"); sent > smallChange {
			t.Errorf("the same files as a project have cost %d bytes; want at most %d", sent, smallChange)
		}
	})
}

func TestForgettingAJobErasesItsDirectory(t *testing.T) {
	for name, steps := range map[string]string{"succeeded": "list", "failed": "complain,no"} {
		t.Run(name, func(t *testing.T) {
			withDirectory(t, nil, func(t *testing.T, p *projectPool) {
				p.edit("write,data/key,my-password")
				id := p.runDetached("-on n2 -in data", steps)
				if len(p.blobsWith("n1", "my-password")) == 0 {
					t.Fatal("the submitter's cache lacks the directory")
				}

				p.run(0, "forget -force %s", id)
				time.Sleep(time.Second)
				if left := p.blobsWith("n1", "my-password"); len(left) > 0 {
					t.Errorf("%q still contain the file", left)
				}
			})
		})
	}
}

func TestQueuedJobKeepsItsDirectory(t *testing.T) {
	for name, keepers := range map[string][]string{"restart": nil, "new leader": threeKeepers} {
		t.Run(name, func(t *testing.T) {
			withDirectory(t, keepers, func(t *testing.T, p *projectPool) {
				want := p.listedData()
				id := p.run(0, "submit -q -detach -at +1h -on n2 -in data:. edit list")

				// This job shares most packs, and releases them long before the first one runs.
				p.edit("append,data/7,more")
				p.runDetached("-on n3 -in data", "list")
				p.edit("rm,data")
				p.line("cache -clear -all")

				if keepers == nil {
					p.restartSubmitter()
				} else {
					p.Kill(p.keeperNodes(true)[0])
				}

				time.Sleep(3 * blob.Grace)
				p.line("cache -clear")
				p.wantListed(p.run(0, "attach %s", id), want)
			})
		})
	}
}
