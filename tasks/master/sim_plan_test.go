package master

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
)

// plan has all events of a simulated world. It is drawn from a seed before the world begins, so that faults can
// be left out without changing the rest.
type plan struct {
	seed        uint64
	masters     []masterPlan
	slots       []int // of each worker
	queues      []int // attempts that may be queued at each
	rejectEvery []int // a worker rejects one in so many tasks; 0: it rejects none
	delay       time.Duration
	tasks       []taskPlan
	cancels     []cancelPlan
	faults      []fault
	defects     []defect // of each worker; nil: all are healthy
}

type masterPlan struct {
	maxRetained, maxKept int
}

type taskPlan struct {
	at     time.Duration
	master int
	sub    tasks.Submission
	follow bool
	inputs int // the number of tasks in a detached batch; 0: a submission without a batch
}

type cancelPlan struct {
	at    time.Duration
	of    int  // index of the submission
	whole bool // cancel the whole run, not only its first task
}

// fault is a temporary fault.
type fault struct {
	kind  faultKind
	at    time.Duration
	lasts time.Duration
	node  int // master or worker, depending on the kind
	other int // a second master
	r     uint64
}

type faultKind int

const (
	killMaster faultKind = iota // possibly with its machine
	stopMaster
	diskLow    // new records are refused
	diskFull   // nothing is written
	diskFails  // a sync fails, and the master is restarted
	killWorker // restarted at once or after a while
	stopWorker
	cutLink // in both directions
	cutFromMaster
	cutFromWorker
	silence // a worker receives and sends nothing
	resetLink
	slowNet
	drainWorker
	removeMember
	upgradeWorker // drained, interrupted, stopped and restarted
	faultKinds
)

var faultNames = [faultKinds]string{"killMaster", "stopMaster", "diskLow", "diskFull", "diskFails", "killWorker", "stopWorker",
	"cutLink", "cutFromMaster", "cutFromWorker", "silence", "resetLink", "slowNet", "drainWorker", "removeMember", "upgradeWorker"}

func (f fault) String() string {
	return fmt.Sprintf("{%s, %d, %d, %d, %d, %d}", faultNames[f.kind], f.at.Nanoseconds(), f.lasts.Nanoseconds(), f.node, f.other, f.r)
}

// simPrograms are the values of argv[0].
var simPrograms = []string{"encode", "render"}

// defect is a permanent fault of a worker.
type defect int

const (
	healthy defect = iota
	failsFast
	fullDisk
	sluggish
	defectKinds
)

// drawDefects gives workers of some worlds a defect. Half of these worlds have no other faults, so that it is
// clear which workers should run what.
func (p *plan) drawDefects() {
	r := rand.New(rand.NewPCG(p.seed, 0x111))
	if r.IntN(3) > 0 {
		return
	}
	p.defects = make([]defect, len(p.slots))
	for i := range p.defects[1:] { // w1 is healthy
		p.defects[i+1] = defect(r.IntN(int(defectKinds)))
	}
	if r.IntN(2) == 0 {
		p.faults = nil
	}
}

// drawCuts replaces the faults of some worlds by cuts that are longer than the lease. Bound tasks that run even
// longer must survive them.
func (p *plan) drawCuts() {
	r := rand.New(rand.NewPCG(p.seed, 0xc07))
	if p.defects != nil || r.IntN(5) > 0 {
		return
	}
	p.faults = nil
	kinds := []faultKind{cutLink, cutFromMaster, cutFromWorker, silence}
	for range 1 + r.IntN(3) {
		p.faults = append(p.faults, fault{kind: kinds[r.IntN(len(kinds))], at: time.Duration(r.Int64N(int64(15 * time.Second))),
			lasts: 2*time.Second + time.Duration(r.Int64N(int64(10*time.Second))), node: r.IntN(len(p.slots)), other: r.IntN(len(p.masters))})
	}
	slices.SortFunc(p.faults, func(a, b fault) int { return cmp.Compare(a.at, b.at) })
	for i := range p.tasks {
		if sub := &p.tasks[i].sub; len(sub.Target.On) > 0 {
			sub.Task.Argv[2] = fmt.Sprint(1000 + r.IntN(12_000))
			sub.Options.Detached, sub.Options.Timeout = true, 0
		}
	}
}

// drawBatches makes detached batches of some tasks for any worker.
func (p *plan) drawBatches() {
	r := rand.New(rand.NewPCG(p.seed, 0xba7c4))
	if r.IntN(3) > 0 {
		return
	}
	for i := range p.tasks {
		if t := &p.tasks[i]; t.sub.Target.One() && !t.sub.Options.Ephemeral && r.IntN(3) == 0 {
			t.inputs, t.sub.Options.Slots = 1+r.IntN(20), 1 // a task that needs more than any worker has would wait for days
			t.sub.Options.Durable, t.sub.Options.Detached, t.sub.Options.Unmatched = true, true, true
		}
	}
}

// listTime returns how long the tasks of all detached batches take on a single slot, if each is tried five times:
// three attempts and two retries.
func (p *plan) listTime() (d time.Duration) {
	for _, t := range p.tasks {
		if ms, err := strconv.Atoi(t.sub.Task.Argv[2]); err == nil {
			d += time.Duration(5*t.inputs*ms) * time.Millisecond
		}
	}
	return d
}

// drawLong gives some worlds two masters, one of which has long tasks, and no faults.
func (p *plan) drawLong() {
	r := rand.New(rand.NewPCG(p.seed, 0x10f6))
	if p.defects != nil || r.IntN(4) > 0 {
		return
	}
	p.faults = nil
	if len(p.masters) == 1 {
		p.masters = append(p.masters, masterPlan{maxRetained: 1000, maxKept: 1000})
	}
	for i := range p.tasks {
		if t := &p.tasks[i]; r.IntN(4) == 0 {
			t.master, t.sub.Options.Timeout, t.sub.Options.Retry = 1, 0, 0
			t.sub.Task.Argv[2] = fmt.Sprint(5000 + r.IntN(10_000))
		} else {
			t.master = 0
		}
	}
}

// drawPlan draws a small world. Each has only some kinds of faults, so that none hides the effects of another
// ("swarm testing": Groce et al., ISSTA 2012).
func drawPlan(seed uint64) *plan {
	r := rand.New(rand.NewPCG(seed, 0x5ca6))
	p := &plan{seed: seed, delay: []time.Duration{0, 0, 500 * time.Microsecond, 20 * time.Millisecond}[r.IntN(4)]}
	for range 1 + r.IntN(4)/3 {
		m := masterPlan{maxRetained: 1000, maxKept: 1000}
		if r.IntN(4) == 0 {
			m.maxRetained, m.maxKept = 1+r.IntN(20), 1+r.IntN(20)
		}
		p.masters = append(p.masters, m)
	}
	for range 2 + r.IntN(3) {
		p.slots = append(p.slots, 1+r.IntN(3))
		p.queues = append(p.queues, []int{8192, 8192, 8192, r.IntN(4)}[r.IntN(4)])
		p.rejectEvery = append(p.rejectEvery, r.IntN(8)/7*(2+r.IntN(6)))
	}
	p.drawTasks(r, 20*time.Second)
	p.drawFaults(r, 20*time.Second)
	return p
}

func (p *plan) drawTasks(r *rand.Rand, span time.Duration) {
	often := func(n int) bool { return r.IntN(n) == 0 }
	onceIn := 1 + r.IntN(5)
	long := 50 + r.IntN(3000)
	for i := range 10 + r.IntN(30) {
		target := tasks.Any()
		switch r.IntN(8) {
		case 0, 1:
			target = tasks.On(fmt.Sprintf("w%d", 1+r.IntN(len(p.slots))))
		case 2:
			target = tasks.All()
		case 3:
			target = tasks.Target{N: 1 + r.IntN(3)}
		case 4:
			target = tasks.Target{Except: []string{"w1"}}
		}
		opt := tasks.DefaultOptions()
		opt.WaitWorkers = time.Duration(r.IntN(2)*r.IntN(5)) * time.Second
		opt.Attempts, opt.Priority = 1+r.IntN(5), r.IntN(3)
		if often(onceIn) {
			opt.Attempts = 1
		}
		if often(5) {
			opt.Slots += r.IntN(3)
		}
		fails := 0
		if often(5) {
			opt.Retry, fails = r.IntN(4), 1+r.IntN(3)
		}
		opt.Ephemeral, opt.Detached = often(6), often(2)
		ms, bytes, stubborn := 0, 0, 0
		if !often(3) {
			ms = r.IntN(long)
		}
		if often(3) {
			bytes = r.IntN(400)
			if often(10) {
				bytes = r.IntN(400 << 10)
			}
		}
		if often(6) {
			stubborn = r.IntN(2000)
		}
		if often(8) {
			opt.Timeout = time.Duration(1+r.IntN(1000)) * time.Millisecond
		}
		argv := []string{simPrograms[i%len(simPrograms)], fmt.Sprint(i), fmt.Sprint(ms), fmt.Sprint(bytes), fmt.Sprint(fails), fmt.Sprint(stubborn)}
		t := taskPlan{at: time.Duration(r.Int64N(int64(span * 3 / 4))), master: r.IntN(len(p.masters)), follow: often(4),
			sub: tasks.Submission{Task: tasks.Task{Kind: tasks.Command, Argv: argv}, Target: target, Options: opt}}
		p.tasks = append(p.tasks, t)
		if often(6) {
			p.cancels = append(p.cancels, cancelPlan{at: t.at + time.Duration(r.IntN(3000))*time.Millisecond, of: i, whole: often(2)})
		}
	}
}

func (p *plan) drawFaults(r *rand.Rand, span time.Duration) {
	var kinds []faultKind
	for k := range faultKinds {
		if r.IntN(3) == 0 {
			kinds = append(kinds, k)
		}
	}
	if len(kinds) == 0 {
		return
	}
	longest := []time.Duration{200 * time.Millisecond, 2 * time.Second, 5 * time.Second, 12 * time.Second}[r.IntN(4)]
	for range r.IntN(12) {
		f := fault{kind: kinds[r.IntN(len(kinds))], other: r.IntN(len(p.masters)), r: r.Uint64(),
			at: time.Duration(r.Int64N(int64(span))), lasts: time.Duration(r.Int64N(int64(longest)))}
		switch f.kind {
		case killMaster, stopMaster, diskLow, diskFull, diskFails:
			f.node = r.IntN(len(p.masters))
		default:
			f.node = r.IntN(len(p.slots))
		}
		if r.IntN(4) == 0 && f.kind <= stopWorker {
			f.lasts = 0
		}
		p.faults = append(p.faults, f)
	}
	slices.SortFunc(p.faults, func(a, b fault) int { return cmp.Compare(a.at, b.at) })
}

// has reports whether the world has a fault of one of the kinds.
func (p *plan) has(kinds ...faultKind) bool {
	return slices.ContainsFunc(p.faults, func(f fault) bool { return slices.Contains(kinds, f.kind) })
}

// describe formats faults as Go code for a test.
func describe(fs []fault) string {
	var b strings.Builder
	for _, f := range fs {
		fmt.Fprintf(&b, "\n\t%v, // at %v, for %v", f, f.at, f.lasts)
	}
	return b.String()
}
