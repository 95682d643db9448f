//go:build integration

package night

import (
	"bytes"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net/http"
	"os"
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
)

// morning is the time at which all jobs must have ended.
const morning = 10 * time.Hour

// world executes a plan. The goroutine of the test causes the faults, and each job has a goroutine for its user.
type world struct {
	*agenttest.Cluster
	t     *testing.T
	plan  *plan
	dir   string
	began time.Time
	input []byte
	jobs  []*job
	tasks map[string]*task // by name

	hosts   map[int]*host // the latest start of each agent
	offline map[int]bool

	// mu guards the fields below, and the programs.
	mu  sync.Mutex
	api http.Handler // of the submitter; nil while it is dead
}

func newWorld(t *testing.T, p *plan) *world {
	w := &world{t: t, plan: p, dir: t.TempDir(), tasks: map[string]*task{}, hosts: map[int]*host{}, offline: map[int]bool{}}
	for i := range p.jobs {
		w.jobs = append(w.jobs, newJob(w, i))
	}

	w.input = make([]byte, 100<<10) // large enough to travel by its hash
	rand.NewChaCha8([32]byte{byte(p.seed)}).Read(w.input)
	w.must(os.WriteFile(w.path(inputFile), w.input, 0o644))
	w.must(secret.Chain{{Secret: secret.New()}}.Save(w.path("secret")))

	w.Cluster = agenttest.New(t, p.hosts, w.configure)
	w.WaitMembers(t)
	w.setAPI(w.Agent(submitter).APIHandler())
	w.startKeepers()

	w.began = time.Now()
	return w
}

// configure is the agenttest.Option for each start of an agent.
func (w *world) configure(i int, cfg *agent.Config) {
	w.hosts[i] = &host{Host: cfg.Network.(*memnet.Host), world: w, number: i}
	cfg.Network = w.hosts[i]
	cfg.StateDir = w.path(fmt.Sprint("n", i))
	cfg.Slots = w.plan.slots
	cfg.Profile = w.plan.profile

	if i == submitter {
		cfg.Roles = []membership.Role{membership.RoleMaster}
	}
	if len(w.plan.keepers) > 0 {
		cfg.SecretFile = w.path("secret")
	}
	if !*simLog {
		cfg.Logger = log.New(io.Discard, "", 0)
	}

	// An agent that starts again looks for all others, because any of them may be away.
	if w.Cluster != nil {
		cfg.Join = nil
		for other := 1; other <= w.plan.hosts; other++ {
			cfg.Join = append(cfg.Join, w.Host(other)+":44201")
		}
	}
}

func (w *world) startKeepers() {
	if len(w.plan.keepers) == 0 {
		return
	}

	var names []string
	for _, i := range w.plan.keepers {
		names = append(names, fmt.Sprint("n", i))
	}
	w.must(w.Agent(submitter).Keep(w.t.Context(), api.KeepRequest{Hosts: names}))
	time.Sleep(30 * time.Second)
}

func (w *world) path(name string) string { return filepath.Join(w.dir, name) }

func (w *world) now() time.Duration { return time.Since(w.began) }

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// check is must for other goroutines.
func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Error(err)
	}
}

// live runs the night until all jobs have ended, and their attempts have had time to stop.
func (w *world) live() {
	var users sync.WaitGroup
	for _, j := range w.jobs {
		users.Go(j.run)
	}
	done := make(chan struct{})
	go func() {
		users.Wait()
		w.awaitPrograms()
		close(done)
	}()

	for _, e := range w.events() {
		select {
		case <-time.After(e.at - w.now()):
			e.do()
		case <-done:
			return
		}
	}

	select {
	case <-time.After(morning - w.now()):
		w.t.Errorf("jobs have not ended in the morning:\n%s", w.scagent("tasks").stdout)
		w.Kill(submitter)
		<-done
	case <-done:
	}
}

func (w *world) awaitPrograms() {
	for w.now() < morning && slices.ContainsFunc(w.programs(), func(p program) bool { return p.ended == 0 }) {
		time.Sleep(10 * time.Second)
	}
}

type event struct {
	at time.Duration
	do func()
}

// events returns the beginnings and the ends of the faults, in order.
func (w *world) events() (events []event) {
	for _, f := range w.plan.faults {
		events = append(events, event{f.from, func() { w.setFault(f, true) }}, event{f.to, func() { w.setFault(f, false) }})
	}
	slices.SortStableFunc(events, func(a, b event) int { return int(a.at - b.at) })
	return events
}

func (w *world) setFault(f fault, on bool) {
	switch f.kind {
	case outage, sleep:
		w.setOffline(f.host, on)
	case takeBack:
		available := !on
		_, err := w.Agent(f.host).ChangeAvailability(api.AvailableRequest{Available: &available, Now: on})
		w.must(err)
	case death:
		w.setDead(f.host, on)
	}
}

func (w *world) setOffline(i int, offline bool) {
	w.offline[i] = offline
	for other := 1; other <= w.plan.hosts; other++ {
		switch {
		case other == i:
		case offline:
			w.Cut(i, other)
		case !w.offline[other]:
			w.Heal(i, other)
		}
	}
}

func (w *world) setDead(i int, dead bool) {
	if dead {
		w.hosts[i].dead.Store(true)
		if i == submitter {
			w.setAPI(nil)
		}
		w.Kill(i)
		return
	}

	w.Restart(w.t, i)
	if i == submitter {
		w.setAPI(w.Agent(i).APIHandler())
	}
}

func (w *world) setAPI(h http.Handler) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.api = h
}

func (w *world) findAgent(string) (*client.Client, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.api == nil {
		return nil, fmt.Errorf("n%d is dead", submitter)
	}
	return client.ForHandler(w.api), nil
}

// answer is the result of a command line.
type answer struct {
	status         int
	stdout, stderr string
}

// scagent runs a command line on the host of the submitter.
func (w *world) scagent(args ...string) answer {
	var stdout, stderr bytes.Buffer
	env := &command.Env{
		Stdin:     strings.NewReader(""),
		Stdout:    &stdout,
		Stderr:    &stderr,
		Getenv:    func(string) string { return "" },
		Signals:   func(bool) (<-chan os.Signal, func()) { return nil, func() {} },
		FindAgent: w.findAgent,
	}

	status := command.Run(env, args)
	return answer{status, stdout.String(), stderr.String()}
}

func (w *world) add(p *program) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p.task.programs = append(p.task.programs, p)
}

func (w *world) end(p *program, progress time.Duration, succeeded bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p.ended, p.progress, p.succeeded, p.died = w.now(), progress, succeeded, p.host.dead.Load()
}

// programs returns a copy of each program so far.
func (w *world) programs() (all []program) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.tasks {
		for _, p := range t.programs {
			all = append(all, *p)
		}
	}
	return all
}
