//go:build integration && unix

package scale

import (
	"math"
	"slices"
	"time"
)

// phaseBusy is the phase that the test compares between pools.
const phaseBusy = "busy"

// phase is a part of a pool's life with its own counts.
type phase struct {
	name    string
	prepare func(*pool) // is not counted; may be nil
	run     func(*pool)
}

// phases follow each other. Each fault strikes while all slots run tasks.
var phases = []phase{
	{name: "start", run: (*pool).startAll},
	{name: "gossip after the start", run: (*pool).awaitQuiet},
	{name: "task on all", run: (*pool).runOnAll},
	{name: phaseBusy, prepare: (*pool).reachSteadyState, run: (*pool).keepBusy},
	{name: "one killed", run: (*pool).killOne},
	{name: "third lost", run: (*pool).loseThird},
	{name: "gossip after the loss", run: (*pool).calmDown},
	{name: "start after a power cut", prepare: (*pool).cutAllPower, run: (*pool).startAll},
	{name: "rolling restart", prepare: (*pool).fillSlots, run: (*pool).restartInWaves},
	{name: "last tasks", run: (*pool).finishLoad},
}

// live takes a new pool through the phases, up to that of -scale.last. It returns their counts by name.
func (p *pool) live() map[string]counts {
	all := make(map[string]counts)
	for _, ph := range phases {
		if ph.prepare != nil {
			ph.prepare(p)
		}

		all[ph.name] = p.count(ph.run)
		if *heapFlag != "" {
			p.profileHeap(*heapFlag, ph.name)
		}
		p.report(ph.name, all[ph.name])

		if ph.name == *lastFlag {
			break
		}
	}
	return all
}

func (p *pool) startAll() {
	p.start(p.hosts)
	p.awaitAgreement()
}

// awaitQuiet waits for the end of the gossip about an event, which continues after all hosts have learnt of it.
func (p *pool) awaitQuiet() {
	const (
		step      = 2 * time.Second
		limit     = 10 * time.Minute
		quietRate = 4 // packets a second for each host; probes and their answers are two
	)

	sent := func() (packets int) {
		for _, h := range p.hosts {
			packets += p.network.Traffic(h.ip).Sent.Packets
		}
		return packets
	}

	for waited := time.Duration(0); waited < limit; waited += step {
		before := sent()
		time.Sleep(step)

		rate := float64(sent()-before) / step.Seconds() / float64(len(running(p.hosts)))
		if rate <= quietRate {
			return
		}
	}
	p.t.Fatalf("gossip has not ended after %v", limit)
}

// baseExchangeInterval is the time between the push/pulls of a host in a small pool.
const baseExchangeInterval = 30 * time.Second

// exchangeInterval returns the time after which memberlist repeats a host's push/pull in a pool of n. Hosts that have
// started together do so at about the same time, so only a whole interval gives the mean rate.
func exchangeInterval(n int) time.Duration {
	doublings := max(0, math.Ceil(math.Log2(float64(n)/32)))
	return time.Duration(1+doublings) * baseExchangeInterval
}

func (p *pool) fillSlots() {
	p.startLoad()
	time.Sleep(taskTime)
}

// reachSteadyState waits until the timers for push/pulls run. memberlist starts each after a random delay.
func (p *pool) reachSteadyState() {
	time.Sleep(baseExchangeInterval)
	p.fillSlots()
}

// keepBusy checks that the submitter fills the slots.
func (p *pool) keepBusy() {
	began := time.Now()
	before := p.load.done.Load()
	time.Sleep(exchangeInterval(len(p.hosts)))

	done := p.load.done.Load() - before
	ideal := int64(slots*len(p.workers)) * int64(time.Since(began)/taskTime)
	p.t.Logf("%d tasks ran, %d %% of the ideal rate", done, 100*done/ideal)
	if done < ideal*9/10 {
		p.t.Errorf("%d tasks ran, want at least 90 %% of %d", done, ideal)
	}
}

func (p *pool) killOne() {
	p.kill(p.workers[len(p.workers)-1:])
	p.awaitAgreement()
}

// restartInWaves restarts all hosts but the submitter, a tenth at a time. Each wave waits until all hosts list the
// previous one.
func (p *pool) restartInWaves() {
	for wave := range slices.Chunk(p.hosts[1:], len(p.hosts)/10) {
		p.stop(wave)
		p.start(wave)
		p.awaitAgreement()
	}
}

// loseThird cuts the power of a third of the hosts, all of them workers.
func (p *pool) loseThird() {
	p.cutPower(p.workers[:len(p.hosts)/3])
	p.awaitAgreement()
}

// calmDown waits for the last tasks, and for the end of gossip.
func (p *pool) calmDown() {
	p.finishLoad()
	p.awaitQuiet()
}

// cutAllPower cuts the power of all hosts while their slots are busy.
func (p *pool) cutAllPower() {
	p.fillSlots()
	p.cutPower(running(p.hosts))
	p.load = nil
	time.Sleep(probeTime)
}
