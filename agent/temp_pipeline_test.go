//go:build integration

package agent_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

const (
	// pipeFileBytes is too large for a file to travel inside a task or a result.
	pipeFileBytes = 80 << 10
	// pipePatience is how long a pipeline may take after the last fault.
	pipePatience = 10 * time.Minute
)

// pipeShape describes a pool for pipelines. Its first agents are masters, and the others workers.
type pipeShape struct {
	masters, workers int
	keepers          bool  // the masters are keepers
	cacheBytes       int64 // 0: the default
	sameBytes        bool  // each run of a task writes the same file
}

// pipePool runs pipelines of simulated programs. Each program checks its inputs, and writes one file.
type pipePool struct {
	*agenttest.Cluster
	pipeShape
	t   *testing.T
	dir string

	mu      sync.Mutex
	steps   map[string]*pipeStep
	runs    map[string][]pipeRun // by the name of the file
	failing string               // the step whose programs fail
}

// pipeStep is a job. Task i of the step "a" makes the file "ai".
type pipeStep struct {
	name    string
	width   int // more than 1: it is a batch
	master  int // 0: the first
	lasts   time.Duration
	from    *pipeStep // the step whose files it takes; nil: it gets a file from the submitter
	only    string    // the one file that it takes; empty: all
	returns bool      // its files are ordinary outputs
	reports bool      // each task also returns the file "report"
	saves   bool      // each task has a checkpoint
	options tasks.Options
	target  tasks.Target

	id tasks.ID
}

// pipeRun is a run of a program that has written its file.
type pipeRun struct {
	worker int
	data   []byte
	saw    map[string]int // for each input, the newest run with its bytes
}

func (s *pipeStep) files() (names []string) {
	for i := range max(s.width, 1) {
		names = append(names, s.name+strconv.Itoa(i))
	}
	return names
}

func (s *pipeStep) inputs() []string {
	switch {
	case s.from == nil:
		return []string{"seed"}
	case s.only != "":
		return []string{s.only}
	}
	return s.from.files()
}

// pipeBytes returns the noise for a label.
func pipeBytes(label string) []byte {
	data := make([]byte, pipeFileBytes)
	rand.NewChaCha8(sha256.Sum256([]byte(label))).Read(data)
	return data
}

func newPipePool(t *testing.T, shape pipeShape) *pipePool {
	p := &pipePool{pipeShape: shape, t: t, dir: t.TempDir(), steps: map[string]*pipeStep{}}
	p.runs = map[string][]pipeRun{"seed": {{data: pipeBytes("seed")}}}
	p.must(os.WriteFile(filepath.Join(p.dir, "seed"), pipeBytes("seed"), 0o600))
	p.must(secret.Chain{{Secret: secret.New()}}.Save(filepath.Join(p.dir, "secret")))

	p.Cluster = agenttest.New(t, shape.masters+shape.workers, p.configure)
	p.WaitMembers(t)
	if shape.keepers {
		(&agentlab.KeptPool{Cluster: p.Cluster, T: t}).Keep("n1", "n2", "n3")
	}
	return p
}

func (p *pipePool) configure(i int, cfg *agent.Config) {
	cfg.Network = &pipeHost{Network: cfg.Network, pool: p, agent: i}
	cfg.StateDir = p.stateDir(i)
	cfg.Roles = []membership.Role{membership.RoleWorker}
	if i <= p.masters {
		cfg.Roles = []membership.Role{membership.RoleMaster}
	}

	if p.cacheBytes != 0 {
		cfg.CacheBytes = p.cacheBytes
	}
	if p.keepers {
		cfg.SecretFile = filepath.Join(p.dir, "secret")
	}
	if !*simLog {
		cfg.Logger = log.New(io.Discard, "", 0)
	}
}

func (p *pipePool) stateDir(i int) string { return filepath.Join(p.dir, fmt.Sprint("n", i)) }

func (p *pipePool) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// pipeHost is the network of an agent, and runs its programs.
type pipeHost struct {
	port.Network
	pool  *pipePool
	agent int
}

// RunProgram runs the command "STEP FILE".
func (h *pipeHost) RunProgram(ctx context.Context, _ *execution.Attempt, spec *process.Spec) tasks.Outcome {
	p := h.pool
	file := spec.Argv[1]

	p.mu.Lock()
	step := p.steps[spec.Argv[0]]
	p.mu.Unlock()

	run := pipeRun{worker: h.agent, saw: map[string]int{}}
	for _, name := range step.inputs() {
		run.saw[name] = p.versionOf(filepath.Join(spec.Dir, name))
	}

	if step.saves {
		if err := os.WriteFile(filepath.Join(spec.Dir, "state"), []byte(file), 0o644); err != nil {
			p.t.Error(err)
		}
	}

	select {
	case <-time.After(step.lasts):
	case <-ctx.Done():
		return process.Failure(ctx, context.Cause(ctx))
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failing == step.name {
		return tasks.Outcome{Code: tasks.Exit, Exit: 1}
	}

	run.data = pipeBytes(fmt.Sprint(file, " run ", len(p.runs[file])))
	if p.sameBytes {
		run.data = pipeBytes(file)
	}
	p.runs[file] = append(p.runs[file], run)
	if err := os.WriteFile(filepath.Join(spec.Dir, file), run.data, 0o644); err != nil {
		p.t.Error(err)
	}
	if step.reports {
		if err := os.WriteFile(filepath.Join(spec.Dir, "report"), pipeBytes("report of "+file), 0o644); err != nil {
			p.t.Error(err)
		}
	}
	return tasks.Outcome{}
}

// versionOf returns the number of the newest run that has written the bytes of a file. The test fails if there is none.
func (p *pipePool) versionOf(path string) int {
	data, err := os.ReadFile(path)
	for i, run := range slices.Backward(p.runsOf(filepath.Base(path))) {
		if bytes.Equal(run.data, data) {
			return i
		}
	}

	p.t.Errorf("no run has written the %d bytes of %s; error: %v", len(data), path, err)
	return -1
}

func (p *pipePool) runsOf(file string) []pipeRun {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.runs[file]
}

func (p *pipePool) lastRun(file string) pipeRun {
	runs := p.runsOf(file)
	return runs[len(runs)-1]
}

func (p *pipePool) jobsOf(s *pipeStep) agent.Jobs { return p.Agent(max(s.master, 1)).Jobs() }

func (p *pipePool) submit(s *pipeStep) *pipeStep {
	p.t.Helper()
	p.mu.Lock()
	p.steps[s.name] = s
	p.mu.Unlock()

	spec := agent.JobSpec{Task: tasks.Task{Argv: []string{s.name}}, Options: s.options, Target: s.target}
	if s.returns {
		spec.Task.Outputs = []string{s.name + "?"}
	} else {
		spec.Task.OutputsTemp = []string{s.name + "?"}
	}

	if s.saves {
		spec.Task.Checkpoint = &tasks.Checkpoint{Paths: []string{"state"}}
	}
	if s.reports {
		spec.Task.Outputs = append(spec.Task.Outputs, "report")
	}

	if s.from == nil {
		spec.Files = []agent.File{{Path: filepath.Join(p.dir, "seed")}}
	} else {
		spec.Options.Start = &tasks.Start{After: []tasks.ID{s.from.id}, Files: []tasks.ID{s.from.id}}
		spec.Task.JobInputs = []tasks.JobInput{{Job: s.from.id, Pattern: s.only + "*"}}
	}

	var items []agent.BatchItem
	for _, file := range s.files() {
		items = append(items, agent.BatchItem{Argv: []string{file}})
	}

	var job api.Submitted
	var err error
	if len(items) > 1 {
		job, err = p.jobsOf(s).SubmitBatch(p.t.Context(), spec, items)
	} else {
		spec.Task.Argv = append(spec.Task.Argv, items[0].Argv...)
		job, err = p.jobsOf(s).Submit(p.t.Context(), spec)
	}
	p.must(err)

	s.id = job.Run
	return s
}

// wait returns a step when it has ended.
func (p *pipePool) wait(s *pipeStep) (api.RunOverview, error) {
	ctx, cancel := context.WithTimeout(p.t.Context(), pipePatience)
	defer cancel()
	return p.jobsOf(s).Wait(ctx, s.id)
}

// finish waits for the success of a step.
func (p *pipePool) finish(s *pipeStep) *pipeStep {
	p.t.Helper()
	job, err := p.wait(s)
	if err != nil || job.Done != len(s.files()) {
		p.t.Fatalf("step %s has %d tasks done; error: %v\n%s", s.name, job.Done, err, p.describe(s))
	}
	return s
}

// run submits a step, and waits for its success.
func (p *pipePool) run(s *pipeStep) *pipeStep {
	p.t.Helper()
	return p.finish(p.submit(s))
}

// describe lists the tasks of a step, and of those before it.
func (p *pipePool) describe(s *pipeStep) string {
	var text strings.Builder
	for ; s != nil; s = s.from {
		job, _ := p.jobsOf(s).Get(p.t.Context(), s.id) // no tasks after an error
		for _, t := range job.Tasks {
			fmt.Fprintf(&text, "%s%d is %s on %q, waits %q, error %q\n", s.name, t.Index, t.State, t.Worker, t.Waits, t.Error)
		}
	}
	return text.String()
}

// eachBlob calls do with the path of each file in the blob store of an agent.
func (p *pipePool) eachBlob(i int, do func(path string)) {
	paths, err := filepath.Glob(filepath.Join(p.stateDir(i), "blobs", "*"))
	p.must(err)
	for _, path := range paths {
		do(path)
	}
}

// deleteBlobs empties the blob store of an agent, as a user may.
func (p *pipePool) deleteBlobs(i int) {
	p.eachBlob(i, func(path string) { p.must(os.RemoveAll(path)) })
}

// damageBlobs replaces the bytes of each complete file in the blob store of an agent.
func (p *pipePool) damageBlobs(i int) {
	p.eachBlob(i, func(path string) {
		hash, _, _ := strings.Cut(filepath.Base(path), "-")
		if tasks.IsHash(hash) {
			p.must(os.Remove(path)) // a work directory may have a hard link to it
			p.must(os.WriteFile(path, pipeBytes("damage"), 0o600))
		}
	})
}

// deleteAllBlobs empties the blob stores of all workers.
func (p *pipePool) deleteAllBlobs() {
	for i := p.masters + 1; i <= p.Len(); i++ {
		p.deleteBlobs(i)
	}
}

// silence cuts an agent off, and returns the function that ends this.
func (p *pipePool) silence(i int) (heal func()) {
	toOthers := func(do func(i, j int)) {
		for j := 1; j <= p.Len(); j++ {
			if j != i {
				do(i, j)
			}
		}
	}

	toOthers(p.Cut)
	return func() { toOthers(p.Heal) }
}

// owner returns the agent that runs the jobs of the first master.
func (p *pipePool) owner() int {
	if !p.keepers {
		return 1
	}

	kept := &agentlab.KeptPool{Cluster: p.Cluster, T: p.t}
	return kept.Leader(kept.AwaitKeepers(p.masters))
}
