//go:build integration && linux

package scenarios

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const productBytes = 2_000_000

// buildSteps returns the steps that replace the directory dist with the nth version of a product.
func buildSteps(n int) string { return fmt.Sprintf("rm,dist noise,dist/app-%d,%d", n, productBytes) }

// submitVersion runs a job on n2 after an edit, and returns the job's id.
func (p *projectPool) submitVersion(status int, flags, steps string) (id string) {
	p.t.Helper()

	p.edit("append,source,x")
	p.run(status, "submit -q -project -on n2 %s edit %s", flags, steps)
	time.Sleep(time.Second)
	return p.status("last").ID.String()
}

// wantProducts checks that the blobs of a host are no larger than most products, and a little more.
func (p *projectPool) wantProducts(node, most int) {
	p.t.Helper()
	time.Sleep(time.Second) // files are removed in the background

	var size int64
	paths, _ := filepath.Glob(filepath.Join(p.stateDir(node), "blobs", "*"))
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil {
			size += info.Size()
		}
	}
	if got := int(size / productBytes); got > most {
		p.t.Errorf("n%d has the bytes of %d products, want at most %d", node, got, most)
	}
}

func (p *projectPool) wantFetchable(id string) {
	p.t.Helper()
	p.run(0, "fetch -out-dir %s %s", p.t.TempDir(), id)
}

func TestOldBuildsDoNotPileUp(t *testing.T) {
	for name, flags := range map[string]string{"all changes": "", "out": "-out dist/* -exclude dist", "named": "-name build"} {
		t.Run(name, func(t *testing.T) {
			inProjectPool(t, func(t *testing.T, p *projectPool) {
				p.edit("write,source")
				for n := range 6 {
					if n == 3 {
						p.restartSubmitter()
						p.Agent(2).Close()
						p.Restart(t, 2)
						time.Sleep(15 * time.Minute) // the uploads of the last start expire
					}
					p.submitVersion(0, flags, buildSteps(n))
				}

				p.wantProducts(submitter, 2) // the last job's input and output
				p.wantProducts(2, 2)
			})
		})
	}
}

func TestKeepersDropResultsOfOldBuilds(t *testing.T) {
	inProjectPoolWith(t, []string{"n4"}, func(t *testing.T, p *projectPool) {
		const atKeepers = "-limit builds=1"
		p.edit("write,source")
		first := p.submitVersion(0, atKeepers, buildSteps(0))
		p.submitVersion(0, atKeepers, buildSteps(1))
		last := p.submitVersion(0, atKeepers, buildSteps(2))

		p.says(0, "status "+first, "a later job of the project replaced them")
		p.wantFetchable(last)
		p.wantProducts(2, 2)
	})
}

func TestOldVersionsOfJobsWithoutResultsDoNotPileUp(t *testing.T) {
	inEachProjectPool(t, func(p *projectPool, job, cheap func(string)) {
		for n := range 5 {
			p.edit(buildSteps(n))
			job("sleep,1s")
		}
		p.wantProducts(submitter, 1)
		p.wantProducts(2, 1)

		p.edit("write,source")
		cheap("sleep,1s")
	})
}

func TestSupersededResultsSayWhyTheyAreGone(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,source")
		first := p.submitVersion(0, "", buildSteps(0))
		p.submitVersion(0, "", buildSteps(1))
		last := p.submitVersion(0, "", buildSteps(2))
		p.restartSubmitter()

		p.wantFetchable(last)
		for _, line := range []string{"fetch -out-dir " + t.TempDir() + " ID", "attach -out-dir " + t.TempDir() + " ID", "submit -after ID -in ID:* edit list"} {
			got := p.line("%s", strings.ReplaceAll(line, " ID", " "+first))
			if got.status == 0 || !strings.Contains(got.stderr, "a later job of the project replaced them") || !strings.Contains(got.stderr[strings.Index(got.stderr, "replaced them"):], "hint: ") {
				t.Errorf("scagent %s = %+v, want a failure with the reason and a hint", line, got)
			}
		}
	})
}

func TestResultsThatAreNotSuperseded(t *testing.T) {
	for name, first := range map[string]func(*projectPool) (id string){
		"named": func(p *projectPool) string { return p.submitVersion(0, "-name release", buildSteps(0)) },
		"key":   func(p *projectPool) string { return p.submitVersion(0, "-key release", buildSteps(0)) },
		"temp": func(p *projectPool) string {
			return p.submitVersion(0, "-out dist/* -out-temp t", buildSteps(0)+" write,t")
		},
		"detached": func(p *projectPool) string {
			id := p.runDetached("-project", buildSteps(0))
			p.run(0, "fetch %s", id)
			return id
		},
		"used by another job": func(p *projectPool) string {
			id := p.submitVersion(0, "", buildSteps(0))
			p.run(0, "submit -after %s -in %[1]s:* edit list", id)
			return id
		},
		"of another worktree": func(p *projectPool) string {
			id := p.submitVersion(0, "", buildSteps(0))
			p.top = p.t.TempDir()
			p.t.Chdir(p.top)
			p.edit("write,source")
			return id
		},
	} {
		t.Run(name, func(t *testing.T) {
			inProjectPool(t, func(t *testing.T, p *projectPool) {
				p.edit("write,source")
				id := first(p)

				p.submitVersion(0, "", buildSteps(1))
				p.restartSubmitter()
				p.submitVersion(0, "", buildSteps(2))
				time.Sleep(15 * time.Minute)
				p.wantFetchable(id)
			})
		})
	}
}

func TestLastThreeFailuresKeepTheirInputs(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		ready := filepath.Join(p.dir, "ready")
		p.edit("write,source")

		var ids []string
		for n := range 6 {
			if n == 4 {
				p.restartSubmitter()
			}
			p.edit(buildSteps(n))
			ids = append(ids, p.submitVersion(1, "", "noise,unapplied,100000 copy,copy,"+ready))
		}
		p.wantProducts(submitter, 3)
		p.wantProducts(2, 1)

		p.submitVersion(0, "", buildSteps(6))
		p.restartSubmitter()
		time.Sleep(15 * time.Minute)
		p.must(os.WriteFile(ready, nil, 0o644))

		refused := p.line("retry %s", ids[2])
		if refused.status == 0 || !strings.Contains(refused.stderr, "last three failed jobs") || !strings.Contains(refused.stderr, "-project") {
			t.Errorf("retry of the fourth last failure = %+v, want a failure with the reason and a hint", refused)
		}

		aside := t.TempDir()
		p.run(0, "fetch -always -out-dir %s %s", aside, ids[0])
		if _, err := os.Stat(filepath.Join(aside, "unapplied")); err != nil {
			t.Errorf("the changes of the first failure are gone: %v", err)
		}

		p.run(0, "retry -wait -project %s", ids[2])
		p.run(0, "retry %s", ids[3])
		p.run(0, "wait %s", ids[3])
	})
}

func TestSmallerJobLeavesTheWholeProjectOnTheWorker(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("noise,source,100000 " + buildSteps(0))
		p.submitVersion(0, "", "sleep,1s")
		p.submitVersion(0, "-exclude dist", "sleep,1s")

		if sent, _ := p.costOf("submit -project -on n2 edit sleep,1s"); sent > productBytes/4 {
			t.Errorf("the next job with the whole project has sent %d bytes", sent)
		}
	})
}
