//go:build integration

package scenarios

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/test/harness/suite"
)

var (
	simSeeds = flag.Int("sim.seeds", 0, "how many seeds the model test runs; 0: the usual number")
	simFrom  = flag.Int("sim.from", 1, "the first seed")
	simLog   = flag.Bool("sim.log", false, "show the logs of the agents")
)

const (
	usualSeeds   = 10
	stepsPerSeed = 30
)

// keepersOf returns the keepers of the pool of a seed. The submitter is n1. Most seeds have no keepers, because one
// keeper makes a seed three times as slow, and three keepers seven times.
func keepersOf(seed int) []string {
	switch seed % 20 {
	case 1, 11:
		return []string{"n1"}
	case 3:
		return []string{"n2"}
	case 5:
		return []string{"n1", "n2", "n3"}
	}
	return nil
}

// TestJobsFollowModel runs random command lines on a pool in memory, and kills the submitting agent in between. After
// each step it compares the pool with the reference model in model_rules_test.go.
//
// The program of a task runs until a step ends it. So the model knows exactly which programs must run after each step,
// and with which files.
func TestJobsFollowModel(t *testing.T) {
	t.Parallel()
	for i := range cmp.Or(*simSeeds, suite.Amount(3, usualSeeds)) {
		seed := *simFrom + i
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { runSeed(t, seed) })
		})
	}
}

// trial is the run of one seed.
type trial struct {
	t      *testing.T
	random *rand.Rand
	pool   *pool
	model  model

	step       int
	history    []string
	programs   map[*task]*program // of the tasks that have started
	lastStates map[*job]string    // that the pool has confirmed
}

func runSeed(t *testing.T, seed int) {
	keepers := keepersOf(seed)
	x := &trial{
		t:          t,
		random:     rand.New(rand.NewPCG(uint64(seed), 0)),
		programs:   map[*task]*program{},
		lastStates: map[*job]string{},
	}
	defer func() {
		if t.Failed() || *simLog {
			t.Logf("seed %d, keepers %v; repeat it with -sim.from %[1]d -sim.seeds 1. Steps:\n%[3]s", seed, keepers, strings.Join(x.history, "\n"))
		}
	}()

	x.pool = newPool(t, keepers)
	for x.step = 1; x.step <= stepsPerSeed; x.step++ {
		x.takeStep()
	}
	x.checkEnd()
}

// note adds a line to the history.
func (x *trial) note(format string, args ...any) {
	x.history = append(x.history, fmt.Sprintf("%3d  ", x.step)+fmt.Sprintf(format, args...))
}

// scagent runs a command line, and adds it to the history.
func (x *trial) scagent(args ...string) answer {
	a := x.pool.scagent(args...)
	x.note("scagent %s\n       exit %d, %q, %q", strings.Join(args, " "), a.status, a.stdout, a.stderr)
	return a
}

// oneIn returns true in one of n calls.
func (x *trial) oneIn(n int) bool { return x.random.IntN(n) == 0 }

// pick returns a random element, or the zero value for an empty list.
func pick[T any](x *trial, list []T) (chosen T) {
	if len(list) == 0 {
		return chosen
	}
	return list[x.random.IntN(len(list))]
}
