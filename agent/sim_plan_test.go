//go:build integration

package agent_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
)

// simPlan is everything that a seed decides about a world with files.
type simPlan struct {
	seed       uint64
	delay      time.Duration // of the network, in each direction
	rates      []int         // bytes a second, for the master and then for each worker
	slots      int           // of each worker
	cacheBytes int64
	secured    bool
	awaitGrace bool // the workers run until unused blobs have expired

	setup  *simSetup // or nil
	jobs   []simJob
	tasks  []*simTask // of all jobs
	faults []simFault
}

// simJob is one submission.
type simJob struct {
	at         time.Duration
	tasks      []*simTask // a batch, if there are several
	everywhere bool       // each worker runs the task
	atMostOnce bool
}

// simTask is a command with files. No other task has its first input, or an output of the size of its first output.
type simTask struct {
	index   int // in simPlan.tasks
	lasts   time.Duration
	inputs  []*simContent
	stdin   *simContent   // or nil
	tree    []*simContent // the files of an input directory
	outputs []*simContent
}

// simContent is the content of a file.
type simContent struct {
	data []byte
	hash string
}

func newSimContent(data []byte) *simContent {
	sum := sha256.Sum256(data)
	return &simContent{data, hex.EncodeToString(sum[:])}
}

// simFault strikes the first task that is in a step after a time.
type simFault struct {
	simStrike
	after time.Duration
	lasts time.Duration
}

// simStrike is a kind of fault during a step.
type simStrike struct {
	kind simFaultKind
	step simStep
}

type simFaultKind string

const (
	workerKilled  simFaultKind = "kill worker"
	masterKilled  simFaultKind = "kill master"
	linkReset     simFaultKind = "reset link"
	linkCut       simFaultKind = "cut link"
	taskCancelled simFaultKind = "cancel"
)

var simFaultKinds = []simFaultKind{workerKilled, masterKilled, linkReset, linkCut, taskCancelled}

const (
	// simMinBytes is the size of the smallest content. It is too large to travel inside a task.
	simMinBytes = tasks.MaxInlineBytes + 1024
	// simChainBytes is the size of an input that has several marks, and that workers pass on to each other.
	simChainBytes = 4<<20 + 200<<10
	// simMaxTasks bounds the tasks of a plan.
	simMaxTasks = 64
)

// simDice draws the parts of a plan.
type simDice struct {
	*rand.Rand
	noise *rand.ChaCha8
}

func (d simDice) oneIn(n int) bool { return d.IntN(n) == 0 }

func (d simDice) between(least, most int) int { return least + d.IntN(most-least+1) }

func (d simDice) millis(least, most int) time.Duration {
	return time.Duration(d.between(least, most)) * time.Millisecond
}

// data returns either text, which shrinks, or noise, which does not, or one after the other.
func (d simDice) data(size int) []byte {
	b := make([]byte, size)
	d.noise.Read(b)

	text := [][]byte{nil, nil, b, b, b[:size/2], b[size/2:]}[d.IntN(6)]
	const line = "level=info event=request status=200 path=/items/"
	for len(text) > len(line)+2 {
		text = text[copy(text, line)+2:] // two random bytes end each line
	}
	return b
}

// edit returns a copy of b with a few bytes replaced, inserted or appended.
func (d simDice) edit(b []byte) []byte {
	change := binary.BigEndian.AppendUint64(nil, d.Uint64())
	at := d.IntN(len(b) - len(change))

	switch d.IntN(3) {
	case 0:
		return slices.Concat(b[:at], change, b[at+len(change):])
	case 1:
		return slices.Concat(b[:at], change, b[at:])
	}
	return slices.Concat(b, change)
}

func drawSimPlan(seed uint64) *simPlan {
	var key [32]byte
	binary.BigEndian.PutUint64(key[:], seed)
	noise := rand.NewChaCha8(key)
	d := simDice{rand.New(noise), noise}

	p := &simPlan{
		seed:       seed,
		delay:      d.millis(20, 50),
		slots:      d.between(1, 2),
		cacheBytes: 1 << 30,
		secured:    d.oneIn(5),
		awaitGrace: d.oneIn(20),
	}
	if d.oneIn(4) {
		p.cacheBytes = int64(d.IntN(4 * simMinBytes))
	}

	// Most worlds have small files, because these cost less processor time.
	size := simMinBytes
	count := d.between(8, 12)
	workers := d.between(1, 2)
	hasChain := false
	switch d.IntN(12) {
	case 0:
		size = blob.BulkBytes
		count = 5
		p.slots = 1
	case 1:
		hasChain = true
		workers = 3
	case 2, 3, 4, 5: // these files can travel as chunks, and in chains
		size = 2 * simMinBytes
		count = 8
		workers = d.between(1, 3)
	}

	// A file takes between a fifth of a second and a second.
	for range 1 + workers {
		rate := size * d.between(2, 6)
		if hasChain {
			rate *= 8
		}
		p.rates = append(p.rates, rate)
	}

	p.drawTasks(d, count, size)
	p.drawJobs(d)
	if hasChain {
		t := p.addTask(d, d.data(simChainBytes), d.data(size))
		p.jobs = slices.Insert(p.jobs, 0, simJob{tasks: []*simTask{t}, everywhere: true})
	}
	p.drawFaults(d)
	p.drawSetup(d)
	return p
}

// drawTasks adds tasks whose files have between size bytes and twice as many.
func (p *simPlan) drawTasks(d simDice, count, size int) {
	fresh := func() []byte { return d.data(d.between(size, 2*size)) }
	shared := newSimContent(fresh())
	sharedOutput := newSimContent(d.data(simMinBytes))

	var directory []*simContent
	for range 6 {
		directory = append(directory, newSimContent(d.data(size/4)))
	}

	input := fresh()
	for range count {
		if d.oneIn(2) {
			input = fresh()
		}
		input = d.edit(input)

		output := d.edit(input)
		if d.oneIn(2) {
			output = fresh()
		}
		t := p.addTask(d, input, output)

		switch d.IntN(6) {
		case 0, 1:
			t.inputs = append(t.inputs, shared)
		case 2:
			t.stdin = shared
		case 3:
			i := d.IntN(len(directory))
			directory[i] = newSimContent(d.edit(directory[i].data))
			t.tree = slices.Clone(directory)
		}
		if d.oneIn(4) {
			t.outputs = append(t.outputs, sharedOutput)
		}
	}
}

func (p *simPlan) addTask(d simDice, input, output []byte) *simTask {
	index := len(p.tasks)
	padding := simMaxTasks - len(output)%simMaxTasks + index

	t := &simTask{
		index:   index,
		lasts:   d.millis(200, 1500),
		inputs:  []*simContent{newSimContent(input)},
		outputs: []*simContent{{data: append(output, bytes.Repeat([]byte{'\n'}, padding)...)}},
	}
	p.tasks = append(p.tasks, t)
	return t
}

// drawJobs submits most tasks as a batch at the start, and the others alone and later.
func (p *simPlan) drawJobs(d simDice) {
	alone := d.IntN(len(p.tasks) / 2)
	p.jobs = []simJob{{tasks: p.tasks[alone:]}}

	for _, t := range p.tasks[:alone] {
		job := simJob{at: d.millis(0, 4000), tasks: []*simTask{t}}
		job.everywhere = d.oneIn(4)
		job.atMostOnce = d.oneIn(4)
		p.jobs = append(p.jobs, job)
	}
}

// drawFaults adds up to one fault for each step. Most are over before the other side gives up.
func (p *simPlan) drawFaults(d simDice) {
	for _, i := range d.Perm(len(simFileSteps))[:d.between(2, len(simFileSteps))] {
		f := simFault{
			simStrike: simStrike{simFaultKinds[d.IntN(len(simFaultKinds))], simFileSteps[i]},
			after:     d.millis(0, 3000),
			lasts:     d.millis(50, 2500),
		}
		if d.oneIn(5) {
			f.lasts = d.millis(5000, 40_000)
		}
		p.faults = append(p.faults, f)
	}
}

func (p *simPlan) String() string {
	return fmt.Sprintf("delay %v, bytes a second %v, %d slots, cache of %d bytes, secured %t, %d tasks in %d jobs",
		p.delay, p.rates, p.slots, p.cacheBytes, p.secured, len(p.tasks), len(p.jobs))
}
