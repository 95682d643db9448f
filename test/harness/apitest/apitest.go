// Package apitest provides a server.Backend for tests of the API and its clients. The backend has real
// blobs, and a real master with two workers on an in-memory network. These also work in a
// testing/synctest bubble. The fields of Backend determine everything else.
package apitest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/wire"
	"github.com/scagent/scagent/tasks/worker"
)

// Run runs a task on a worker of a test.
type Run func(ctx context.Context, a *execution.Attempt) tasks.Outcome

// runner is a worker.Runner that calls a Run.
type runner struct{ run Run }

func (r runner) Run(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	o := r.run(ctx, a)
	if o.Started.IsZero() {
		o.Started, o.Finished = time.Now(), time.Now()
	}
	return o
}

// missing has the methods that no test of a Backend calls.
type missing struct{ server.Backend }

// Backend is a server.Backend.
type Backend struct {
	*master.Master
	missing
	Store *blob.Store
	Self  api.Info
	Pool  []api.Member
	// Fail is the error that SetData, ChangeAvailability, Drain, Join and Leave return.
	Fail error
	// Bench calls OnBench; nil: no figures.
	OnBench func(ctx context.Context, r api.BenchRequest, report func(api.Figure) error) error

	// SendEvent and RequestEvent call OnSend and OnRequest; nil: the event reaches all
	// members, and no node replies.
	OnSend    func(ctx context.Context, r api.SendRequest) (api.Sent, error)
	OnRequest func(ctx context.Context, r api.SendRequest, reply func(api.Reply) error) error

	feed *api.Feed

	mu    sync.Mutex // guards the field below
	state State
}

var _ server.Backend = (*Backend)(nil)

// New starts a backend with the workers w1 and w2, which have two slots each and
// run commands and functions with run. It is stopped when the test ends.
func New(t testing.TB, run Run) *Backend { return newBackend(t, run, nil) }

// NewDurable is New with a master that has a journal.
func NewDurable(t testing.TB, run Run) *Backend {
	t.Helper()
	cfg := journal.DefaultConfig()
	cfg.Dir, cfg.Node = t.TempDir(), NodeID("m")
	j, err := journal.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := j.Close(); err != nil {
			t.Error(err)
		}
	})
	return newBackend(t, run, j)
}

func newBackend(t testing.TB, run Run, j master.Journal) *Backend {
	t.Helper()
	store, err := blob.Open(blob.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	b := &Backend{Store: store, feed: api.NewFeed(), state: State{Available: true},
		Self: api.Info{ID: NodeID("m"), Name: "m", Release: release.Current, Roles: []string{"master"}},
		Pool: []api.Member{{ID: NodeID("m"), Name: "m", Roles: []string{"master"}, Status: "alive", Self: true}}}
	c := &cluster{t: t, net: memnet.New(), addrs: map[string]string{}}
	cfg := master.DefaultConfig()
	cfg.Node, cfg.Links = NodeID("m"), c
	cfg.Contents = contents{store: store}
	cfg.Journal = j
	cfg.Changed = func(r tasks.Result) {
		s := api.BriefOf(&r)
		b.feed.Append(api.Event{Event: "task", Task: &s})
	}
	if b.Master, err = master.New(cfg); err != nil {
		t.Fatal(err)
	}
	c.hub = c.newHub("m", wire.Config{Master: b.Master, Events: b.Master})
	b.Master.Resume()
	stops := []func(){b.Master.Close}
	for _, name := range []string{"w1", "w2"} {
		stops = append(stops, c.worker(name, b.Master, run))
	}
	t.Cleanup(func() {
		for _, stop := range stops {
			stop()
		}
		c.hub.Close()
		b.feed.Close()
		store.Close()
	})
	return b
}

// cluster has the nodes of the master and its workers.
type cluster struct {
	t   testing.TB
	net *memnet.Network
	hub *wire.Hub // of the master

	mu    sync.Mutex
	addrs map[string]string // by node id
}

// Connect implements the Links of the master.
func (c *cluster) Connect(ctx context.Context, node string) (*wire.Link, error) {
	return c.hub.Connect(ctx, node)
}

func (c *cluster) newHub(name string, cfg wire.Config) *wire.Hub {
	c.t.Helper()
	c.mu.Lock()
	ip := fmt.Sprintf("10.0.0.%d", len(c.addrs)+1)
	c.addrs[NodeID(name)] = ip + ":44201"
	c.mu.Unlock()
	host := c.net.Host(ip)
	l, p, err := host.Listen(c.t.Context(), ip+":44201")
	if err != nil {
		c.t.Fatal(err)
	}
	p.Close()
	cfg.Self = wire.Hello{Node: NodeID(name), Boot: "1", Cluster: "test", Name: name}
	cfg.Listener = l
	cfg.Dial = func(ctx context.Context, node string) (net.Conn, error) {
		c.mu.Lock()
		addr := c.addrs[node]
		c.mu.Unlock()
		return host.Dial(ctx, addr)
	}
	hub, err := wire.NewHub(cfg)
	if err != nil {
		c.t.Fatal(err)
	}
	hub.Start()
	return hub
}

func (c *cluster) worker(name string, m *master.Master, run Run) (stop func()) {
	c.t.Helper()
	cfg := worker.DefaultConfig()
	cfg.Name, cfg.Slots = name, 2
	cfg.Runners = map[tasks.Kind]worker.Runner{tasks.Command: runner{run}, tasks.Function: runner{run}, tasks.Git: runner{run}, tasks.Python: runner{run}, tasks.Node: runner{run}}
	w, err := worker.New(cfg)
	if err != nil {
		c.t.Fatal(err)
	}
	hub := c.newHub(name, wire.Config{Worker: w, Load: w.Load})
	m.Update(dispatch.Worker{ID: NodeID(name), Boot: "1", Name: name, Slots: 2, Available: true, Known: true, Setups: true,
		Kinds: []tasks.Kind{tasks.Command, tasks.Function, tasks.Git, tasks.Python, tasks.Node}, Interpreters: []string{"node", "python3"}, Functions: []string{"f"}})
	return func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := w.Close(ctx); err != nil {
			c.t.Error(err)
		}
		hub.Close()
	}
}

// NodeID returns a valid node id for a short name.
func NodeID(name string) string {
	return (strings.NewReplacer("1", "y", "2", "z").Replace(name) + strings.Repeat("a", 26))[:26]
}

// Info returns Self.
func (b *Backend) Info() api.Info { return b.Self }

// APIMembers returns Pool.
func (b *Backend) APIMembers() []api.Member { return b.Pool }

// Tasks calls List of the master.
func (b *Backend) Tasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return b.List(after, states, limit)
}

// NewestTasks calls Newest of the master.
func (b *Backend) NewestTasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return b.Newest(after, states, limit)
}

// TasksBefore calls Before of the master.
func (b *Backend) TasksBefore(before tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return b.Before(before, states, limit)
}

// BeginBatch calls OpenBatchFollowed of the master.
func (b *Backend) BeginBatch(target tasks.Target, options tasks.Options, limit int) (*master.Batch, *master.Follower, error) {
	return b.OpenBatchFollowed(target, options, limit)
}

// AddToBatch adds a task that needs no interpreter.
func (b *Backend) AddToBatch(ctx context.Context, batch *master.Batch, index uint32, t *tasks.Task) (tasks.ID, error) {
	return batch.AddAt(ctx, index, t)
}

// State is what clients have changed.
type State struct {
	Data          json.RawMessage
	Available     bool // true at first
	Drained, Left bool
	Joined        []string // addresses, all of which have answered
}

// State returns the current state.
func (b *Backend) State() State {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.state
}

// change changes the state, unless Fail is set.
func (b *Backend) change(f func(*State)) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.Fail == nil {
		f(&b.state)
	}
	return b.Fail
}

// SetData sets State.Data.
func (b *Backend) SetData(data json.RawMessage) error {
	return b.change(func(s *State) { s.Data = data })
}

// ChangeAvailability sets State.Available.
func (b *Backend) ChangeAvailability(r api.AvailableRequest) (api.Availability, error) {
	return api.Availability{Available: *r.Available}, b.change(func(s *State) { s.Available = *r.Available })
}

// Drain sets State.Drained.
func (b *Backend) Drain(context.Context) error {
	return b.change(func(s *State) { s.Drained = true })
}

// Join adds to State.Joined.
func (b *Backend) Join(_ context.Context, addrs ...string) (int, error) {
	err := b.change(func(s *State) { s.Joined = append(s.Joined, addrs...) })
	if err != nil {
		return 0, err
	}
	return len(addrs), nil
}

// Leave sets State.Left.
func (b *Backend) Leave(context.Context) error {
	return b.change(func(s *State) { s.Left = true })
}

// PutBlob stores content in Store.
func (b *Backend) PutBlob(ctx context.Context, r io.Reader) (hash string, size int64, err error) {
	return b.Store.Put(ctx, r, 1<<40, blob.PutOptions{})
}

// DropBlob cancels one PutBlob.
func (b *Backend) DropBlob(hash string) { b.Store.Withdraw(hash) }

// OpenBlob opens content of Store.
func (b *Backend) OpenBlob(hash string) (io.ReadSeekCloser, int64, error) {
	f, size, err := b.Store.Get(hash)
	if err != nil {
		return nil, 0, err
	}
	return f, size, nil
}

// Feed returns the feed with the events of tasks, to which tests can append others.
func (b *Backend) Feed() *api.Feed { return b.feed }

// Bench calls OnBench.
func (b *Backend) Bench(ctx context.Context, r api.BenchRequest, report func(api.Figure) error) error {
	if b.OnBench == nil {
		return nil
	}
	return b.OnBench(ctx, r, report)
}

// SendEvent calls OnSend.
func (b *Backend) SendEvent(ctx context.Context, r api.SendRequest) (api.Sent, error) {
	if b.OnSend == nil {
		return api.Sent{Sent: len(b.Pool)}, nil
	}
	return b.OnSend(ctx, r)
}

// RequestEvent calls OnRequest.
func (b *Backend) RequestEvent(ctx context.Context, r api.SendRequest, reply func(api.Reply) error) error {
	if b.OnRequest == nil {
		return nil
	}
	return b.OnRequest(ctx, r, reply)
}

// Diagnose finds nothing, or fails with Fail.
func (b *Backend) Diagnose(context.Context, []string) (api.Diagnosis, error) {
	return api.Diagnosis{Findings: []api.Finding{}, Checked: []string{}}, b.Fail
}
