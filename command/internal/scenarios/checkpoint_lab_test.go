//go:build integration

package scenarios

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

// savingPool is a pool whose programs the test plays itself. n1 gets the commands, n2 and n3 are the workers, and
// further agents can be keepers.
type savingPool struct {
	*pool
	dir     string // has the state directories
	started chan *trainer
}

// trainer is the program of an attempt.
type trainer struct {
	t      *testing.T
	node   int
	index  int
	dir    string
	stdin  io.Reader // nil if it is empty
	stdout io.Writer
	onStop chan func() // gets what the program does when it is stopped
	exit   chan int
	maxRSS int64 // is read after exit
}

// inSavingPool runs a test in a bubble, in a new current directory.
func inSavingPool(t *testing.T, keepers []string, test func(*testing.T, *savingPool), options ...any) {
	t.Chdir(t.TempDir())

	cache := t.TempDir() // of fetch
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(name, cache)
	}

	synctest.Test(t, func(t *testing.T) {
		p := &savingPool{pool: &pool{t: t, keepers: keepers}, dir: t.TempDir(), started: make(chan *trainer, 100)}
		p.Cluster = agenttest.New(t, 3+len(keepers), append([]any{p.configure, withSecret(t)}, options...)...)
		p.api = p.Agent(submitter).APIHandler()
		p.WaitMembers(t)

		if len(keepers) > 0 {
			p.must(p.Agent(submitter).Keep(t.Context(), api.KeepRequest{Hosts: keepers}))
			p.awaitKeepers()
		}
		test(t, p)
	})
}

func (p *savingPool) configure(i int, cfg *agent.Config) {
	cfg.StateDir = p.stateDir(i)
	cfg.Network = trainingHost{cfg.Network.(*memnet.Host), p, i}
	if i != 2 && i != 3 {
		cfg.Roles = []membership.Role{membership.RoleMaster}
	}
}

func (p *savingPool) stateDir(i int) string { return filepath.Join(p.dir, fmt.Sprint("n", i)) }

func (p *savingPool) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// trainingHost is a host in memory whose programs are trainers.
type trainingHost struct {
	*memnet.Host
	pool *savingPool
	node int
}

func (h trainingHost) RunProgram(ctx context.Context, a *execution.Attempt, spec *process.Spec) tasks.Outcome {
	r := &trainer{t: h.pool.t, node: h.node, index: a.Index, dir: spec.Dir, stdin: spec.Stdin, stdout: a.Stdout, onStop: make(chan func(), 1), exit: make(chan int, 1)}
	h.pool.started <- r

	select {
	case status := <-r.exit:
		return (&process.Exit{Status: status, MaxRSS: r.maxRSS}).Outcome(ctx)
	case <-ctx.Done():
	}

	if len(r.onStop) > 0 {
		(<-r.onStop)()
	}
	return (&process.Exit{Stopped: process.Reason(ctx)}).Outcome(ctx)
}

// run runs a command line that must end with a status, and returns its output.
func (p *savingPool) run(status int, format string, a ...any) string {
	p.t.Helper()
	line := fmt.Sprintf(format, a...)

	got := p.scagent(strings.Fields(line)...)
	if got.status != status {
		p.t.Fatalf("scagent %s = %+v, want the status %d", line, got, status)
	}
	return strings.TrimSpace(got.stdout + got.stderr)
}

// detach submits a task whose file "state" is saved every 10 s, and returns its id.
func (p *savingPool) detach(flags string) string {
	p.t.Helper()
	return p.run(0, "submit -q -detach -checkpoint state -checkpoint-every 10s %s train", flags)
}

// awaitCopy waits until a change of the checkpoint of detach was saved.
func awaitCopy() { time.Sleep(11 * time.Second) }

// next returns the program that starts next, and checks the content of its file "state".
func (p *savingPool) next(want string) *trainer {
	p.t.Helper()
	select {
	case r := <-p.started:
		if got := r.read("state"); got != want {
			p.t.Fatalf("an attempt on n%d starts from %.40q, want %.40q", r.node, got, want)
		}
		return r
	case <-time.After(10 * time.Minute):
		p.t.Fatalf("no attempt starts: %s", p.run(0, "tasks"))
		return nil
	}
}

func (p *savingPool) status(id string) (s api.TaskStatus) {
	p.t.Helper()
	p.must(json.Unmarshal([]byte(p.run(0, "status -json %s", id)), &s))
	return s
}

// takeBack is "available -now off" on a worker.
func (p *savingPool) takeBack(i int) {
	p.t.Helper()
	_, err := p.Agent(i).ChangeAvailability(api.AvailableRequest{Available: new(bool), Now: true})
	p.must(err)
}

// copiesOn returns the files in the blob store of an agent, apart from its cache.
func (p *savingPool) copiesOn(i int) (paths []string) {
	time.Sleep(time.Second) // they are removed in the background
	all, _ := filepath.Glob(filepath.Join(p.stateDir(i), "blobs", "*"))
	for _, path := range all {
		if !strings.HasSuffix(path, "-cached") {
			paths = append(paths, path)
		}
	}
	return paths
}

func (p *savingPool) wantCopiesOn(i, want int) {
	p.t.Helper()
	if got := p.copiesOn(i); len(got) != want {
		p.t.Errorf("n%d has the files %q, want %d", i, got, want)
	}
}

func (r *trainer) read(name string) string {
	content, _ := os.ReadFile(filepath.Join(r.dir, name)) // a missing file is empty
	return string(content)
}

// save writes the file "state".
func (r *trainer) save(content string) { r.write("state", content) }

func (r *trainer) write(name, content string) {
	if err := os.WriteFile(filepath.Join(r.dir, name), []byte(content), 0o644); err != nil {
		r.t.Error(err)
	}
}
