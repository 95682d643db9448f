//go:build integration

package agent_test

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"text/tabwriter"

	"github.com/scagent/scagent/test/harness/suite"
)

var (
	simSeeds = flag.Int("sim.seeds", 0, "how many worlds are simulated; 0: the usual number")
	simFrom  = flag.Uint64("sim.from", 1, "the first seed")
	simLog   = flag.Bool("sim.log", false, "print what agents log")
)

// simEnoughSeeds is the number of worlds in which every kind of fault must strike during every step.
const simEnoughSeeds = 200

// TestFileWorlds simulates pools of whole agents whose tasks have files, on slow links, each from a seed. Kills,
// broken links and cancellations strike during each step of a task. Every program must see exactly its inputs,
// every result must arrive intact and once, the histories must keep the invariants of package verify, and no hold
// or file may be left over.
//
// Each seed also has a world with a pipeline whose temporary files get lost, see pipeWorld.
//
// A seed does not decide the order of goroutines, so a failure may need several runs to appear again.
func TestFileWorlds(t *testing.T) {
	seeds := *simSeeds
	isUsual := seeds == 0
	if isUsual {
		seeds = suite.Size(suite.Amount(1, 8), simEnoughSeeds)
	}

	// The run of the gate continues until a kill has struck during each step.
	strikes := simStrikes{}
	onlyPipelines := true // -run has selected no other world
	needsMore := func(done int) bool {
		if onlyPipelines || !suite.IsThorough() {
			return false
		}
		return isUsual && done < simEnoughSeeds && len(strikes.stepsWithoutKill()) > 0 && !t.Failed()
	}

	done := 0
	for ; done < seeds || needsMore(done); done++ {
		seed := *simFrom + uint64(done)
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			onlyPipelines = false
			cryptotest.SetGlobalRandom(t, seed) // ids
			synctest.Test(t, func(t *testing.T) { newSimWorld(t, drawSimPlan(seed), strikes).live() })
		})
		t.Run(fmt.Sprint("pipeline=", seed), func(t *testing.T) {
			cryptotest.SetGlobalRandom(t, seed)
			synctest.Test(t, func(t *testing.T) { livePipeWorld(t, seed) })
		})
	}
	t.Logf("faults in %d worlds:\n%s", done, strikes)

	if done < simEnoughSeeds || onlyPipelines {
		return
	}
	for _, step := range simSteps {
		for _, kind := range simFaultKinds {
			if strikes[simStrike{kind, step}] == 0 {
				t.Errorf("the fault %q never struck during the step %q", kind, step)
			}
		}
	}
}

// simStrikes counts the faults that have struck.
type simStrikes map[simStrike]int

func (s simStrikes) stepsWithoutKill() (steps []simStep) {
	for _, step := range simSteps {
		if s[simStrike{workerKilled, step}]+s[simStrike{masterKilled, step}] == 0 {
			steps = append(steps, step)
		}
	}
	return steps
}

// String returns a table with a row for each step.
func (s simStrikes) String() string {
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)

	for _, kind := range simFaultKinds {
		fmt.Fprintf(table, "\t%s", kind)
	}
	for _, step := range simSteps {
		fmt.Fprintf(table, "\n%s", step)
		for _, kind := range simFaultKinds {
			fmt.Fprintf(table, "\t%d", s[simStrike{kind, step}])
		}
	}

	table.Flush()
	return b.String()
}
