//go:build integration && unix

package scenarios

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks/exec/laidout"
	"github.com/scagent/scagent/test/harness/editsteps"
	"github.com/scagent/scagent/test/harness/suite"
)

var projectSeeds = flag.Int("project.seeds", suite.Amount(2, 8), "how many seeds TestRandomChangesArriveAsIfMadeHere runs")

// drawSteps returns random steps that have succeeded in dir. They stay below one of its directories.
func drawSteps(random *rand.Rand, dir, below string, count int) []string {
	return editsteps.Draw(random, below, count, func(step string) error { return applyStep(dir, step) })
}

func TestRandomChangesArriveAsIfMadeHere(t *testing.T) {
	for seed := range *projectSeeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			inProjectPool(t, func(t *testing.T, p *projectPool) {
				random := rand.New(rand.NewPCG(uint64(seed), 0))
				local := t.TempDir()
				p.must(applyStep(local, "mkdir,d"))
				p.edit("mkdir,d")

				// The worker keeps the directory of such a project, and watches it.
				for step := range strings.FieldsSeq(noiseSteps("lib", laidout.MinWatchedEntries*(seed%2), 10)) {
					p.must(errors.Join(applyStep(local, step), applyStep(p.top, step)))
				}

				for round := 0; round < suite.Amount(2, 6) && !t.Failed(); round++ {
					p.edit(strings.Join(drawSteps(random, local, "d", 5), " "))

					steps := drawSteps(random, local, "d", 12)
					if round%2 == 1 {
						steps = slices.Insert(steps, random.IntN(len(steps)), "flood")
					}

					line := "submit -project -on n2 edit " + strings.Join(steps, " ")
					t.Log(line)
					if wasKilled := p.runUntilStep(random.IntN(25), line); wasKilled {
						p.runUntilStep(random.IntN(25), "attach last")
						p.run(0, "%s last", []string{"attach", "fetch", "retry", "retry -wait"}[random.IntN(4)])
					}
					p.wantFiles(filesBelow(local))
				}
			})
		})
	}
}

func TestResumeChangesNoFileTwice(t *testing.T) {
	const line = "map -project -k -joblog ../joblog -resume edit append,{},+ ::: a b c"

	for steps := range 9 {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			os.Remove("../joblog")
			p.edit("write,a write,b write,c")
			if wasKilled := p.runUntilStep(steps, line); !wasKilled {
				t.Fatalf("the command has fewer than %d steps", steps)
			}

			if steps%2 == 1 {
				p.scagent("fetch", "last")
			}
			p.run(0, line)
			p.run(0, line)
			p.wantFiles("a=+ b=+ c=+")
		})
	}
}
