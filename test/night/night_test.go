//go:build integration

package night

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/test/harness/suite"
)

var (
	simSeeds       = flag.Int("sim.seeds", 0, "how many nights are simulated; 0: the usual number")
	simFrom        = flag.Uint64("sim.from", 1, "the first seed")
	simLog         = flag.Bool("sim.log", false, "print what agents log")
	simCheckpoints = flag.Bool("sim.checkpoints", true, "use -checkpoint, which older releases lack")
)

const (
	// maxCalmWaste is the share of the running time that calm nights may waste.
	maxCalmWaste = 0.01
	// enoughCalmNights is the number of nights from which that share is steady. One task that runs twice wastes a
	// large part of its night.
	enoughCalmNights = 250
)

// TestNights simulates nights, each from a seed. The seed does not decide the order of goroutines.
func TestNights(t *testing.T) {
	n := *simSeeds
	if n == 0 {
		n = suite.Size(suite.Amount(1, 2), 20)
	}

	var calm, rough figures
	for seed := *simFrom; seed < *simFrom+uint64(n); seed++ {
		p := drawPlan(seed)
		sum := &rough
		if p.calm {
			sum = &calm
		}

		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { sum.add(simulate(t, p)) })
		})
	}

	t.Logf("calm: %v", calm)
	t.Logf("rough: %v", rough)
	if calm.nights >= enoughCalmNights && calm.waste() >= maxCalmWaste {
		t.Errorf("calm nights waste %.2f %%, want less than %v %%", 100*calm.waste(), 100*maxCalmWaste)
	}
}

func simulate(t *testing.T, p *plan) figures {
	w := newWorld(t, p)
	w.live()

	w.mu.Lock()
	defer w.mu.Unlock()
	sum := w.judge()

	t.Log(sum)
	if t.Failed() {
		t.Log(w.story())
	}
	return sum
}

// story describes the plan and the programs of a night.
func (w *world) story() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d hosts with %d slots; keepers: %v; profile %s\n", w.plan.hosts, w.plan.slots, w.plan.keepers, w.plan.profile)
	for _, f := range w.plan.faults {
		fmt.Fprintln(&b, f)
	}

	for _, j := range w.jobs {
		fmt.Fprintf(&b, "job %s at %v: %s; cancelled at %v\n", j.name, j.at, j.commandLine(), j.cancelledAt)
		for _, t := range j.tasks {
			for _, p := range t.programs {
				fmt.Fprintf(&b, "  %v of %v\n", p, t.length)
			}
		}
	}
	return b.String()
}

// figures are the sums of some nights.
type figures struct {
	nights, jobs, lostJobs int
	tasks, attempts        int
	ran, wasted            time.Duration

	// Of tasks with a checkpoint: the attempts that died or were stopped, and the most progress that one of them lost.
	deaths, moves         int
	worstDeath, worstMove time.Duration
}

func (f *figures) add(other figures) {
	f.nights += other.nights
	f.jobs += other.jobs
	f.lostJobs += other.lostJobs
	f.tasks += other.tasks
	f.attempts += other.attempts
	f.ran += other.ran
	f.wasted += other.wasted
	f.deaths += other.deaths
	f.moves += other.moves
	f.worstDeath = max(f.worstDeath, other.worstDeath)
	f.worstMove = max(f.worstMove, other.worstMove)
}

func (f figures) waste() float64 { return float64(f.wasted) / float64(max(f.ran, 1)) }

func (f figures) String() string {
	return fmt.Sprintf("%d nights, %d of %d jobs lost, %d attempts of %d tasks, %.1f of %.1f hours wasted (%.2f %%); "+
		"%d deaths cost at most %v, %d moves at most %v",
		f.nights, f.lostJobs, f.jobs, f.attempts, f.tasks, f.wasted.Hours(), f.ran.Hours(), 100*f.waste(),
		f.deaths, f.worstDeath, f.moves, f.worstMove)
}
