//go:build integration

package night

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/scagent/scagent/membership"
)

// submitter is the number of the agent that gets all commands. The others are workers.
const submitter = 1

const (
	// checkpointEvery is the default of -checkpoint-every.
	checkpointEvery = 5 * time.Minute
	// longestShortOutage bounds the faults of a calm night.
	longestShortOutage = 59 * time.Second
	// meanFaultGap is the mean time between two faults of one host.
	meanFaultGap = time.Hour
	// faultsEnd is the time after which no fault begins.
	faultsEnd = 2 * time.Hour
	// maxDeaths bounds the deaths of a night, because a task under which three agents die ends as poison.
	maxDeaths = 2
)

// plan has all events of a night. A seed decides it.
type plan struct {
	seed    uint64
	calm    bool   // no process dies, and outages are shorter than a minute
	profile string // of the gossip
	hosts   int
	slots   int   // of each worker
	keepers []int // their hosts
	jobs    []jobPlan
	faults  []fault // by time
}

// jobPlan is a command of the user. With several tasks it is a map.
type jobPlan struct {
	at         time.Duration
	lengths    []time.Duration // the running time that each task needs
	detached   bool
	checkpoint bool
	cancelAt   time.Duration // 0: never
}

type faultKind string

const (
	outage   faultKind = "has no network"
	sleep    faultKind = "sleeps" // an outage in which its programs stand still
	takeBack faultKind = "is taken back"
	death    faultKind = "is dead"
)

type fault struct {
	kind     faultKind
	host     int
	from, to time.Duration
}

func (f fault) String() string {
	return fmt.Sprintf("n%d %s from %v for %v", f.host, f.kind, f.from, f.to-f.from)
}

// overlap returns how much of a period the fault covers.
func (f fault) overlap(from, to time.Duration) time.Duration {
	return max(0, min(f.to, to)-max(f.from, from))
}

// dice draws the parts of a plan.
type dice struct{ *rand.Rand }

func (d dice) oneIn(n int) bool { return d.IntN(n) == 0 }

// between returns whole seconds, evenly distributed.
func (d dice) between(least, most time.Duration) time.Duration {
	return (least + time.Duration(d.Int64N(int64(most-least)))).Round(time.Second)
}

// scaled returns whole seconds. Each order of magnitude is as likely as the others.
func (d dice) scaled(least, most time.Duration) time.Duration {
	factor := math.Pow(float64(most)/float64(least), d.Float64())
	return time.Duration(float64(least) * factor).Round(time.Second)
}

// drawPlan returns a calm night for an even seed. Gossip and keepers are most of the cost of a simulation. So
// most nights have the slower gossip, one in ten has a keeper, and one in a hundred has three.
func drawPlan(seed uint64) *plan {
	d := dice{rand.New(rand.NewPCG(seed, 0))}
	p := &plan{seed: seed, calm: seed%2 == 0, hosts: 3 + d.IntN(2), slots: 1 + d.IntN(3)}

	switch pair := seed / 2; {
	case pair%100 == 49:
		p.keepers = []int{1, 2, 3}
	case pair%10 == 1:
		p.keepers = []int{2}
	}

	p.profile = membership.ProfileWAN
	if d.oneIn(5) {
		p.profile = membership.ProfileLAN
	}

	p.drawJobs(d)
	for host := 1; host <= p.hosts; host++ {
		p.drawFaults(d, host)
	}
	slices.SortStableFunc(p.faults, func(a, b fault) int { return int(a.from - b.from) })
	return p
}

// drawJobs fills between half of the slots and all of them.
func (p *plan) drawJobs(d dice) {
	slots := (p.hosts - 1) * p.slots

	for left := slots - d.IntN(slots/2+1); left > 0; {
		job := jobPlan{
			at:         d.between(0, 10*time.Minute),
			detached:   len(p.keepers) > 0 || !d.oneIn(3),
			checkpoint: d.oneIn(2) || !p.calm && d.oneIn(2),
		}
		for range 1 + d.IntN(left) {
			job.lengths = append(job.lengths, d.between(time.Hour, 2*time.Hour).Truncate(step))
		}
		if !p.calm && job.detached && d.oneIn(6) {
			job.cancelAt = d.between(15*time.Minute, time.Hour)
		}

		p.jobs = append(p.jobs, job)
		left -= len(job.lengths)
	}
}

// drawFaults draws faults of a host that do not overlap each other.
func (p *plan) drawFaults(d dice, host int) {
	for at := time.Duration(0); ; {
		at += time.Second + time.Duration(d.ExpFloat64()*float64(meanFaultGap)).Round(time.Second)
		if at > faultsEnd {
			return
		}

		kind, lasts := p.drawFault(d, host)
		p.faults = append(p.faults, fault{kind, host, at, at + lasts})
		at += lasts
	}
}

func (p *plan) drawFault(d dice, host int) (faultKind, time.Duration) {
	if p.calm {
		return []faultKind{outage, outage, sleep}[d.IntN(3)], d.scaled(2*time.Second, longestShortOutage)
	}

	// A command that follows its job needs its agent, and its tasks end after 11 minutes without it.
	isFollowed := slices.ContainsFunc(p.jobs, func(j jobPlan) bool { return !j.detached })
	kind := []faultKind{outage, sleep, takeBack, death}[d.IntN(4)]
	if kind == death && p.deaths() == maxDeaths {
		kind = sleep
	}
	if host == submitter && (isFollowed || kind == takeBack) {
		kind = outage
	}

	if kind == outage {
		return kind, d.scaled(5*time.Second, 8*time.Minute)
	}
	return kind, d.scaled(time.Minute, 30*time.Minute)
}

func (p *plan) deaths() (n int) {
	for _, f := range p.faults {
		if f.kind == death {
			n++
		}
	}
	return n
}

// awake returns the time in which a host does not sleep during a period.
func (p *plan) awake(host int, from, to time.Duration) time.Duration {
	awake := to - from
	for _, f := range p.faults {
		if f.host == host && f.kind == sleep {
			awake -= f.overlap(from, to)
		}
	}
	return awake
}

// isUndisturbed reports whether the worker, the submitter and the keepers have no fault during a period.
func (p *plan) isUndisturbed(worker int, from, to time.Duration) bool {
	return !slices.ContainsFunc(p.faults, func(f fault) bool {
		matters := f.host == worker || f.host == submitter || slices.Contains(p.keepers, f.host)
		return matters && f.overlap(from, to) > 0
	})
}

// faultAt returns the fault of a host at a time.
func (p *plan) faultAt(host int, at time.Duration) (fault, bool) {
	for _, f := range p.faults {
		if f.host == host && f.from <= at && at < f.to {
			return f, true
		}
	}
	return fault{}, false
}
