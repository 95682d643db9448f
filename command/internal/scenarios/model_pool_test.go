//go:build integration

package scenarios

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"log"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

// submitter is the number of the agent that gets all commands. The agents n2 and n3 are the workers.
const submitter = 1

// pool is the system that TestJobsFollowModel tests: three agents in memory, and the programs of their tasks.
type pool struct {
	*agenttest.Cluster
	t       *testing.T
	stdin   string // of each command
	keepers []string
	api     http.Handler // of the submitter

	adjustEnv func(*command.Env) // of each command; may be nil

	// mu guards the fields below.
	mu       sync.Mutex
	programs []*program // that run
	starts   []*program // since the last call of takeStarts
}

// program is a task on a worker. It runs until the test ends it, or until its task is stopped.
type program struct {
	name   string // as task.name
	run    string
	inputs []string // as task.asInput, sorted
	end    chan ending
}

// ending tells a program what to write, and how to exit.
type ending struct {
	content string
	large   bool // the file has padding after the content
	status  int
}

// padding makes a file too large to travel inside a result.
var padding = strings.Repeat(".", 40<<10)

func (e ending) file() []byte {
	if e.large {
		return []byte(e.content + padding)
	}
	return []byte(e.content)
}

func newPool(t *testing.T, keepers []string) *pool {
	p := &pool{t: t, keepers: keepers}
	options := []any{agenttest.KeepState(t), p.configure}
	if len(keepers) > 0 {
		options = append(options, withSecret(t))
	}

	p.Cluster = agenttest.New(t, 3, options...)
	p.api = p.Agent(submitter).APIHandler()
	p.WaitMembers(t)

	if len(keepers) > 0 {
		if err := p.Agent(submitter).Keep(t.Context(), api.KeepRequest{Hosts: keepers}); err != nil {
			t.Fatal(err)
		}
	}
	p.awaitKeepers()
	return p
}

func (p *pool) configure(i int, cfg *agent.Config) {
	cfg.Slots = 64
	cfg.Network = workerHost{cfg.Network.(*memnet.Host), p}
	if i == submitter {
		cfg.Roles = []membership.Role{membership.RoleMaster}
	}
	if !*simLog {
		cfg.Logger = log.New(io.Discard, "", 0)
	}
}

func withSecret(t *testing.T) agenttest.Option {
	file := filepath.Join(t.TempDir(), "secret")
	if err := (secret.Chain{{Secret: secret.New()}}).Save(file); err != nil {
		t.Fatal(err)
	}
	return func(_ int, cfg *agent.Config) { cfg.SecretFile = file }
}

// awaitKeepers waits until the keepers have their copies, and the submitter knows the member that they run.
func (p *pool) awaitKeepers() {
	deadline := time.Now().Add(time.Minute)
	for len(p.keepers) > 0 && !p.keepersAreReady() {
		if time.Now().After(deadline) {
			p.t.Fatalf("the keepers are %+v", p.Agent(submitter).Keepers(p.t.Context()))
		}
		time.Sleep(250 * time.Millisecond)
	}
}

func (p *pool) keepersAreReady() bool {
	a := p.Agent(submitter)
	if member, kept := keepersMember(a.Members()); !kept || member.Status != membership.Alive {
		return false
	}

	k := a.Keepers(p.t.Context())
	lacking := slices.ContainsFunc(k.Keepers, func(k api.Keeper) bool { return k.Lacks != "" })
	return k.Running && len(k.Keepers) == len(p.keepers) && !lacking
}

func (p *pool) restartSubmitter() {
	p.Restart(p.t, submitter)
	p.api = p.Agent(submitter).APIHandler()
	p.WaitMembers(p.t)
	p.awaitKeepers()
}

// answer is the result of a command line.
type answer struct {
	status         int
	stdout, stderr string
}

// scagent runs a command line on the host of the submitter.
func (p *pool) scagent(args ...string) answer {
	var stdout, stderr bytes.Buffer
	env := &command.Env{
		Stdin:   strings.NewReader(p.stdin),
		Stdout:  &stdout,
		Stderr:  &stderr,
		Getenv:  func(string) string { return "" },
		Signals: func(bool) (<-chan os.Signal, func()) { return nil, func() {} },
	}
	env.FindAgent = func(string) (*client.Client, error) { return client.ForHandler(p.api), nil }
	if p.adjustEnv != nil {
		p.adjustEnv(env)
	}

	status := command.Run(env, args)
	return answer{status, stdout.String(), stderr.String()}
}

// workerHost is a host in memory that runs programs too.
type workerHost struct {
	*memnet.Host
	pool *pool
}

// RunProgram runs the command "work JOB LABEL FILE". The label "host" stands for the name of the worker.
func (h workerHost) RunProgram(ctx context.Context, a *execution.Attempt, spec *process.Spec) tasks.Outcome {
	job, label, file := spec.Argv[1], spec.Argv[2], spec.Argv[3]
	if label == "host" {
		label = a.Node
	}

	prog := &program{name: job + "/" + label, run: a.Run.String(), end: make(chan ending, 1)}
	for name, content := range readFiles(h.pool.t, spec.Dir) {
		prog.inputs = append(prog.inputs, path.Base(name)+"="+content)
	}
	slices.Sort(prog.inputs)

	h.pool.add(prog)
	defer h.pool.remove(prog)

	select {
	case <-ctx.Done():
		return (&process.Exit{Signal: "SIGTERM", Stopped: process.Reason(ctx)}).Outcome(ctx)
	case end := <-prog.end:
		if err := os.WriteFile(filepath.Join(spec.Dir, file), end.file(), 0o644); err != nil {
			return process.Failure(ctx, err)
		}
		n, _ := fmt.Fprintln(spec.Stdout, end.content) // the test of logs notices an error
		return (&process.Exit{Status: end.status, StdoutBytes: int64(n)}).Outcome(ctx)
	}
}

func (p *pool) add(prog *program) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.programs = append(p.programs, prog)
	p.starts = append(p.starts, prog)
}

func (p *pool) remove(prog *program) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.programs = slices.DeleteFunc(p.programs, func(other *program) bool { return other == prog })
}

// running returns the programs that run.
func (p *pool) running() []*program {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.programs)
}

// takeStarts returns the programs that have started since the last call.
func (p *pool) takeStarts() []*program {
	p.mu.Lock()
	defer p.mu.Unlock()
	starts := p.starts
	p.starts = nil
	return starts
}

// readFiles returns the contents of the files below a directory, by path and without padding.
func readFiles(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	root := os.DirFS(dir)
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(root, name)
		files[name] = strings.TrimSuffix(string(content), padding)
		return err
	})
	if err != nil {
		t.Error(err)
	}
	return files
}

// keepersMember returns the member "pool", which the keepers' leader runs.
func keepersMember(members []membership.Member) (pool membership.Member, kept bool) {
	for _, m := range members {
		if m.Traits.Has(membership.Replicated) && m.Status != membership.Left && !pool.Status.Present() {
			pool, kept = m, true
		}
	}
	return pool, kept
}
