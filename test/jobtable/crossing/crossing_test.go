//go:build integration && unix

package crossing

import (
	"flag"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

var (
	simSeeds = flag.Int("sim.seeds", suite.Amount(1, 12), "how many seeds run")
	simFrom  = flag.Int("sim.from", 1, "the first seed")
	simLog   = flag.Bool("sim.log", false, "print each story, with the logs of the agents")
	simWith  = flag.String("sim.with", "", "the flags of an option that each scenario has")
)

// TestCrossing plays the scenarios of some seeds. The seed does not decide the order of goroutines.
func TestCrossing(t *testing.T) {
	counts := newTally()
	t.Cleanup(func() { counts.report(t) })

	for seed := *simFrom; seed < *simFrom+*simSeeds; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()

			s := scenarioOfSeed(seed)
			if outline(s).hasAny("-image") && runtime.GOOS != "linux" {
				t.Skip("only Linux can send its programs")
			}

			counts.add(seed, s, check(t, s))
			if t.Failed() {
				t.Logf("repeat it with -run TestCrossing -sim.from %d -sim.seeds 1 -sim.with %q -sim.log", seed, *simWith)
			}
		})
	}
}

// scenarioOfSeed is drawScenario with the option of -sim.with, if any.
func scenarioOfSeed(seed int) scenario {
	if *simWith == "" {
		return drawScenario(seed)
	}
	return drawScenarioWith(seed, optionOf(*simWith))
}

func TestKnownFaultsStillOccur(t *testing.T) {
	for _, k := range knownFaults {
		t.Run(k.fault, func(t *testing.T) {
			t.Parallel()

			if v := check(t, k.example); !slices.Contains(v.Known, k.fault) {
				t.Errorf("%+v does not show this fault; if it is mended, remove it from knownFaults", k.example)
			}
		})
	}
}

// check plays a scenario, and fails the test with its story if it has a fault that is not known.
func check(t *testing.T, s scenario) verdict {
	v, story := playInChild(t, s)
	if len(v.Faults) > 0 {
		t.Errorf("differences from a local run:\n%s", strings.Join(v.Faults, "\n"))
	}
	if t.Failed() || *simLog {
		t.Logf("%+v\n%s", s, story)
	}
	return v
}
