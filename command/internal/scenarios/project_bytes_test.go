//go:build integration && unix

package scenarios

import (
	"fmt"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// smallChange is the most that a job may cost on the submitter's link if it has few new bytes. The projects have 6 MB or more.
const smallChange = 100_000

// costOf runs some lines, and returns the bytes that the submitter has sent and received.
func (p *projectPool) costOf(lines ...string) (sent, received int) {
	p.t.Helper()

	before := p.Net.Traffic(p.Host(submitter))
	for _, line := range lines {
		p.run(0, "%s", line)
	}
	after := p.Net.Traffic(p.Host(submitter))

	return after.Sent.StreamBytes - before.Sent.StreamBytes, after.Received.StreamBytes - before.Received.StreamBytes
}

// noiseSteps returns steps that write files below a directory.
func noiseSteps(dir string, count, size int) string {
	var steps []string
	for i := range count {
		steps = append(steps, fmt.Sprintf("noise,%s/%d,%d", dir, i, size))
	}
	return strings.Join(steps, " ")
}

// inEachProjectPool runs a test with a followed job, and with one of the keepers. cheap runs a job that has few new bytes.
func inEachProjectPool(t *testing.T, test func(p *projectPool, job, cheap func(steps string))) {
	for name, keepers := range map[string][]string{"followed": nil, "keepers": {"n4", "n5", "n6"}} {
		t.Run(name, func(t *testing.T) {
			suite.ThoroughUnless(t, keepers == nil)
			inProjectPoolWith(t, keepers, func(t *testing.T, p *projectPool) {
				job := func(steps string) (sent, received int) {
					if keepers == nil {
						return p.costOf("submit -project -on n2 edit " + steps)
					}
					return p.costOf("submit -detach -project -on n2 edit "+steps, "attach last")
				}

				cheap := func(steps string) {
					t.Helper()
					if sent, received := job(steps); sent > smallChange || received > smallChange {
						t.Errorf("%s has sent %d bytes, and received %d; want at most %d each", steps, sent, received, smallChange)
					}
				}
				test(p, func(steps string) { job(steps) }, cheap)
			})
		})
	}
}

func TestResultsAreNotSentBack(t *testing.T) {
	inEachProjectPool(t, func(p *projectPool, job, cheap func(string)) {
		p.edit(noiseSteps("src", 40, 3000))
		job(noiseSteps("obj", 40, 100_000) + " noise,program,2000000")

		p.edit("append,src/7,edited")
		cheap("append,src/8,made")
	})
}

func TestUnchangedProjectIsNotSentAgain(t *testing.T) {
	inEachProjectPool(t, func(p *projectPool, job, cheap func(string)) {
		p.edit(noiseSteps("data", 60, 100_000))
		job("mkdir,a")
		cheap("mkdir,b")
	})
}

func TestRenamedDirectoryTravelsAsNames(t *testing.T) {
	inEachProjectPool(t, func(p *projectPool, job, cheap func(string)) {
		p.edit(noiseSteps("data", 200, 20_000) + " noise,data/film,2000000")
		job("mkdir,a")

		p.edit("mv,data,here")
		want := strings.ReplaceAll(filesBelow(p.top), "here/", "there/")
		cheap("mv,here,there")
		p.wantFiles(want)
	})
}

func TestChangedBlockTravelsAlone(t *testing.T) {
	inEachProjectPool(t, func(p *projectPool, job, cheap func(string)) {
		local := p.t.TempDir()
		const files = "noise,database,5000000 noise,log,900000"
		p.edit(files)
		job("mkdir,a")

		p.edit("append,database,here")
		cheap("append,database,there append,log,there")
		cheap("mkdir,b")

		for step := range strings.FieldsSeq(files + " mkdir,a mkdir,b append,database,herethere append,log,there") {
			p.must(applyStep(local, step))
		}
		p.wantFiles(filesBelow(local))
	})
}

func TestRenamedFileWithAnEditTravelsAsADifference(t *testing.T) {
	inEachProjectPool(t, func(p *projectPool, job, cheap func(string)) {
		p.edit("noise,log,4000000")
		job("mkdir,a")

		p.edit("mv,log,log.1 append,log.1,here")
		cheap("mv,log.1,log.2 append,log.2,there")

		local := p.t.TempDir()
		for step := range strings.FieldsSeq("noise,log,4000000 mkdir,a mv,log,log.2 append,log.2,herethere") {
			p.must(applyStep(local, step))
		}
		p.wantFiles(filesBelow(local))
	})
}

func TestNextBuildGoesToTheWorkerWithTheResults(t *testing.T) {
	for _, worker := range []string{"n2", "n3"} {
		t.Run(worker, func(t *testing.T) {
			inProjectPool(t, func(t *testing.T, p *projectPool) {
				p.run(0, "submit -project -on %s edit %s", worker, noiseSteps("obj", 60, 100_000))

				if sent, _ := p.costOf("submit -project edit mkdir,a"); sent > smallChange {
					t.Errorf("the next job has sent %d bytes; want at most %d", sent, smallChange)
				}
			})
		})
	}
}

func TestChangedInputReturnsAsADifferenceOnASlowLink(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.Net.SetRate(p.Host(submitter), 2_500_000)
		p.edit("noise,database,5000000")

		if _, received := p.costOf("submit -in database -out database edit append,database,x"); received > smallChange {
			t.Errorf("the job has received %d bytes; want at most %d", received, smallChange)
		}
	})
}

func TestProgramFromCacheDirReturnsAsADifference(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		const build = "submit -project -on n2 -cache-dir target -out target/app edit "
		p.run(0, build+"noise,target/app,4000000")

		if _, received := p.costOf(build + "append,target/app,more"); received > smallChange {
			t.Errorf("the second build has received %d bytes; want at most %d", received, smallChange)
		}
		if size := p.stat("target/app").Size(); size != 4000004 {
			t.Errorf("the program has %d bytes", size)
		}
	})
}

func TestWholeAndPartialUploadsKeepTheirOwnDirectories(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit(noiseSteps("src", 20, 10_000) + " " + noiseSteps("build", 20, 100_000))
		for range 4 {
			p.run(0, "submit -project -on n2 edit list")
			p.run(0, "submit -project -on n2 -exclude build edit list")
		}

		if listed := p.run(0, "cache -on n2"); strings.Count(listed, " directory ") != 2 {
			t.Errorf("the worker has other than two directories:\n%s", listed)
		}
	})
}
