//go:build integration

package agent_test

import (
	"bytes"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/store/filetree"
)

const (
	// simMaster is the number of the agent that submits. All others are workers.
	simMaster = 1
	// simPatience is how long tasks may take after the last fault or submission.
	simPatience = 3 * time.Minute
	// simIdleTick is the time between two looks at a world in which no fault waits for its step.
	simIdleTick = 200 * time.Millisecond
)

// simWorld executes a plan. The goroutine of the test causes all events, and owns the fields above mu.
type simWorld struct {
	*agenttest.Cluster
	t       *testing.T
	plan    *simPlan
	dir     string
	began   time.Time
	strikes simStrikes
	harness *history.Log // of the faults

	jobs      []simJob    // that are not submitted yet
	faults    []simFault  // that have not struck yet
	repairs   []simRepair // of the faults that last
	submitted []*simSubmitted
	lastEvent time.Time
	story     []string    // the events, for the report of a failure
	hosts     []*simHost  // the latest start of each agent, by its number
	struck    []simStrike // the faults so far

	triedSetup sync.Map // by number of a worker: a setup has run to its end; programs own it

	// mu guards the fields below, simHost.killed and the fields of each simRun.
	mu   sync.Mutex
	runs []*simRun
}

// simSubmitted is a task that the master has accepted.
type simSubmitted struct {
	*simTask
	id         tasks.ID
	atMostOnce bool
	cancelled  bool
	result     tasks.Result // the last that the master has reported
}

func newSimWorld(t *testing.T, p *simPlan, strikes simStrikes) *simWorld {
	w := &simWorld{
		t:       t,
		plan:    p,
		dir:     t.TempDir(),
		strikes: strikes,
		jobs:    slices.Clone(p.jobs),
		faults:  slices.Clone(p.faults),
		hosts:   make([]*simHost, 1+len(p.rates)),
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%v\n%s", p, strings.Join(w.story, "\n"))
		}
	})

	var err error
	w.harness, err = history.Open(w.historyFile(0), log.New(io.Discard, "", 0), history.Event{Node: "harness", Boot: "1"})
	w.must(err)
	t.Cleanup(func() { w.harness.Close() })

	if p.secured {
		w.must(secret.Chain{{Secret: secret.New()}}.Save(filepath.Join(w.dir, "secret")))
	}
	w.Cluster = agenttest.New(t, len(p.rates), w.configure)
	w.WaitMembers(t)

	w.Delay(p.delay)
	for i, rate := range p.rates {
		w.Net.SetRate(w.Host(i+1), rate)
	}
	w.began = time.Now()
	w.lastEvent = w.began
	return w
}

// configure is the agenttest.Option for each start of an agent.
func (w *simWorld) configure(i int, cfg *agent.Config) {
	w.hosts[i] = &simHost{Network: cfg.Network, world: w, agent: i}
	cfg.Network = w.hosts[i]
	cfg.StateDir = w.stateDir(i)
	cfg.History = w.historyFile(i)
	cfg.Slots = w.plan.slots
	cfg.CacheBytes = w.plan.cacheBytes

	cfg.Roles = []membership.Role{membership.RoleWorker}
	if i == simMaster {
		cfg.Roles = []membership.Role{membership.RoleMaster}
	}
	if w.plan.secured {
		cfg.SecretFile = filepath.Join(w.dir, "secret")
	}
	if !*simLog {
		cfg.Logger = log.New(io.Discard, "", 0)
	}

	// Each agent looks for all others, because any of them may be down.
	cfg.Join = nil
	for other := 1; other <= len(w.plan.rates); other++ {
		if other < i || other > i && w.Cluster != nil {
			cfg.Join = append(cfg.Join, fmt.Sprintf("10.0.0.%d:44201", other))
		}
	}
}

func (w *simWorld) stateDir(i int) string { return filepath.Join(w.dir, fmt.Sprint("n", i)) }

// historyFile returns the file of an agent, or for 0 that of the harness.
func (w *simWorld) historyFile(i int) string { return w.stateDir(i) + ".jsonl" }

func (w *simWorld) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// note adds an event to the story.
func (w *simWorld) note(format string, args ...any) {
	w.lastEvent = time.Now()
	w.story = append(w.story, time.Now().Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
}

// live runs the world until all tasks have ended, and checks it.
func (w *simWorld) live() {
	for len(w.jobs) > 0 || len(w.repairs) > 0 || len(w.unfinished()) > 0 {
		if time.Since(w.lastEvent) > simPatience {
			w.failUnfinished()
		}

		w.repairDue()
		w.submitDue()
		time.Sleep(w.tick())
		synctest.Wait()
		w.askMaster()
		w.strikeDue()
	}

	w.checkResults()
	w.checkLeftovers()
	w.checkHistories()
}

// tick returns the time until the next look. The shortest steps last for one delay of the network.
func (w *simWorld) tick() time.Duration {
	if len(w.faults) > 0 && w.Agent(simMaster) != nil && time.Since(w.lastEvent) < 5*time.Second {
		return w.plan.delay
	}
	return simIdleTick
}

func (w *simWorld) unfinished() []*simSubmitted {
	return slices.DeleteFunc(slices.Clone(w.submitted), func(s *simSubmitted) bool { return s.result.State.Final() })
}

// askMaster updates the results of the unfinished tasks.
func (w *simWorld) askMaster() {
	master := w.Agent(simMaster)
	if master == nil {
		return
	}

	for _, s := range w.unfinished() {
		var err error
		s.result, err = master.Task(s.id)
		w.must(err)
	}
}

// submitDue submits the jobs whose time has come. They wait while a fault lasts.
func (w *simWorld) submitDue() {
	w.jobs = slices.DeleteFunc(w.jobs, func(job simJob) bool {
		isDue := time.Since(w.began) >= job.at && len(w.repairs) == 0
		if isDue {
			w.submit(job)
		}
		return isDue
	})
}

func (w *simWorld) submit(job simJob) {
	master := w.Agent(simMaster)
	ctx := w.t.Context()

	options := tasks.DefaultOptions()
	options.Detached = true
	options.WaitWorkers = simPatience
	options.Attempts = 20
	if job.atMostOnce {
		options.Attempts = 1
	}
	if setup := w.plan.setup; setup != nil && setup.failsOnce {
		options.Retry = 2
	}

	// The client withdraws its uploads, so that only the holds of the tasks keep them.
	var uploads []string
	upload := func(data []byte) tasks.Content {
		hash, size, err := master.PutBlob(ctx, bytes.NewReader(data))
		w.must(err)
		uploads = append(uploads, hash)
		return tasks.Content{Blob: hash, Size: size}
	}
	defer func() {
		for _, hash := range uploads {
			master.DropBlob(hash)
		}
	}()

	accepted := func(t *simTask, id tasks.ID) {
		w.submitted = append(w.submitted, &simSubmitted{simTask: t, id: id, atMostOnce: job.atMostOnce})
		w.note("task %d is submitted as %s", t.index, id)
	}

	if t := job.tasks[0]; len(job.tasks) == 1 {
		run, err := master.Submit(ctx, tasks.Submission{Task: w.command(t, upload), Target: tasks.Target{All: job.everywhere}, Options: options})
		w.must(err)
		for _, r := range run.Tasks() {
			accepted(t, r.ID)
		}
		return
	}

	options.Durable = true
	batch, err := master.OpenBatch(tasks.Any(), options, 0)
	w.must(err)
	for _, t := range job.tasks {
		command := w.command(t, upload)
		id, err := batch.Add(ctx, &command)
		w.must(err)
		accepted(t, id)
	}
	w.must(batch.Commit())
}

// command returns a task of the plan as a client submits it.
func (w *simWorld) command(t *simTask, upload func([]byte) tasks.Content) tasks.Task {
	command := tasks.Task{Kind: tasks.Command, Argv: []string{"work", strconv.Itoa(t.index)}}
	for i, c := range t.inputs {
		command.Inputs = append(command.Inputs, tasks.Input{Name: simInputName(i), Content: upload(c.data)})
	}
	for i := range t.outputs {
		command.Outputs = append(command.Outputs, simOutputName(i))
	}

	if t.stdin != nil {
		stdin := upload(t.stdin.data)
		command.Stdin = &stdin
	}
	if t.tree != nil {
		packed := upload(w.pack(t.tree))
		command.Tree = &packed
	}
	if setup := w.plan.setup; setup != nil {
		input := tasks.Input{Name: simSetupInput, Content: upload(setup.input.data)}
		command.Setup = &tasks.Setup{Line: simSetupLine, Apart: true, Inputs: []tasks.Input{input}}
	}
	return command
}

// pack returns a tree with files.
func (w *simWorld) pack(files []*simContent) []byte {
	var packed bytes.Buffer
	writer := filetree.NewWriter(&packed)
	path := filepath.Join(w.dir, "packed")

	for i, c := range files {
		w.must(os.WriteFile(path, c.data, 0o600))
		f, err := os.Open(path)
		w.must(err)

		_, err = writer.File(&filetree.Entry{Name: simTreeName(i), Mode: 0o644, ModTime: time.Now(), Size: int64(len(c.data))}, f)
		f.Close()
		w.must(err)
	}

	w.must(writer.Close())
	return packed.Bytes()
}

func simInputName(i int) string  { return fmt.Sprint("input", i) }
func simTreeName(i int) string   { return fmt.Sprint("source", i) }
func simOutputName(i int) string { return fmt.Sprint("output", i) }
