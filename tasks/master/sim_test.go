package master

import (
	"flag"
	"fmt"
	"io"
	"log"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/test/harness/suite"
)

var (
	simSeeds = flag.Int("sim.seeds", 0, "how many worlds are simulated; 0: the usual number")
	simFrom  = flag.Uint64("sim.from", 1, "the first seed")
	simAll   = flag.Bool("sim.all", false, "print all faults of a world that fails, without a search for those that cause it")
	simLog   = flag.Bool("sim.log", false, "print what agents log")
)

// TestWorlds simulates small worlds with faults, each from a seed. After the last fault every task must end
// in one way, nothing may be left over, and the histories must keep the invariants that package verify
// checks.
//
// A seed decides the submissions, the faults, their times, and the random choices of a Master. It does not
// decide the order of goroutines, map iteration and select, so a failure may need several runs to appear
// again.
func TestWorlds(t *testing.T) {
	n := *simSeeds
	if n == 0 {
		n = suite.Size(suite.Amount(10, 40), 3000)
		if raced || testing.Short() {
			n = suite.Size(10, 20)
		}
	}
	began, faults := time.Now(), 0
	for seed := *simFrom; seed < *simFrom+uint64(n); seed++ {
		p := drawWorld(seed)
		faults += len(p.faults)
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			if wrong := simulate(t, p); wrong != nil {
				report(t, p, wrong)
			}
		})
	}
	took := time.Since(began)
	t.Logf("%d seeds from %d, %d faults, in %v: %.0f seeds/s", n, *simFrom, faults, took.Round(time.Millisecond), float64(n)/took.Seconds())
}

// drawWorld returns the plan that TestWorlds uses for a seed.
func drawWorld(seed uint64) *plan {
	p := drawPlan(seed)
	p.drawDefects()
	p.drawCuts()
	p.drawLong()
	p.drawBatches()
	return p
}

// In this world, a task is listed while it waits for a further attempt, and its first one is still in a worker's queue.
func TestStatusOfQueuedAttemptThatIsBeingReplaced(t *testing.T) {
	if wrong := simulate(t, drawWorld(7292)); wrong != nil {
		t.Error(strings.Join(wrong, "\n"))
	}
}

// TestWorldsThatFailed repeats worlds that once failed. The bugs that they found are fixed.
func TestWorldsThatFailed(t *testing.T) {
	for _, c := range []struct {
		seed    uint64
		was     string
		defects bool // with the defects of TestWorlds
	}{
		{1, "the result of an attempt that was made again was acknowledged before that was on disk", false},
		{36, "a run for three workers, one of which refuses the task, never ended", false},
		{74, "a class stayed listed as one that waits when its last task was cancelled in the queue", false},
		{98, "a grant that was on disk and not sent before a stop was sent after it, and not written down", false},
		{3025, "a task waited for ever beside an idle worker: the first in its queue could not go there, then went elsewhere", false},
		{3198, "a grant was recorded after Close and not sent, so that the task was lost and had never run", false},
		{4181, "a worker whose link broke while it drained was never used again", false},
		{4750, "a late result was acknowledged before the attempt in its place was on disk", false},
		{23484, "a result that came while the loss of its attempt was on its way to the disk was never acknowledged", false},
		{23848, "a late result counted though another task of its run was at its worker", false},
		{705720, "a worker was never told to forget the result of an attempt when an earlier one had counted", false},
		{544, "a late result was acknowledged while its task had a worker that could not be reached, and a restart would have looked for it", true},
		{3531, "a worker without Config.Reconnect kept a slot for an offer that its master had given up", true},
		{7721, "a worker kept its slots free for ever for a task that had failed there and may not come back", true},
	} {
		t.Run(fmt.Sprint("seed=", c.seed), func(t *testing.T) {
			p := drawPlan(c.seed)
			if c.defects {
				p.drawDefects()
				p.drawCuts()
			}
			if wrong := simulate(t, p); wrong != nil {
				t.Errorf("once %s; now: %s", c.was, strings.Join(wrong, "\n"))
			}
		})
	}
}

// simulate runs the world of a plan, and returns what went wrong.
func simulate(t *testing.T, p *plan) (wrong []string) {
	t.Helper()
	cryptotest.SetGlobalRandom(t, p.seed) // ids
	var w *world
	l := log.New(io.Discard, "", 0)
	if *simLog {
		l = log.New(testLog{t}, "", log.Lmicroseconds)
	}
	synctest.Test(t, func(*testing.T) {
		w = newWorld(p, l)
		w.live()
	})
	w.checkHistories()
	return w.mistakes
}

// report prints a failure with the faults that cause it. To find these, it leaves out one fault after
// the other as long as the world still fails.
func report(t *testing.T, p *plan, wrong []string) {
	t.Helper()
	few := *p
	for i := len(few.faults) - 1; i >= 0 && !*simAll; i-- {
		less := few
		less.faults = slices.Delete(slices.Clone(few.faults), i, i+1)
		for range 3 { // the order of goroutines differs each time
			if w := simulate(t, &less); w != nil {
				few, wrong = less, w
				break
			}
		}
	}
	t.Errorf("seed %d: %s\nwith these of %d faults:%s", p.seed, strings.Join(wrong, "\n"), len(p.faults), describe(few.faults))
}
