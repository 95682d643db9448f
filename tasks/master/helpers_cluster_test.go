package master

import (
	"context"
	"fmt"
	"log"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/wire"
	running "github.com/scagent/scagent/tasks/worker"
	"github.com/scagent/scagent/test/harness/bounds"
)

// runner runs all tasks of a test.
type runner func(ctx context.Context, a *execution.Attempt) tasks.Outcome

func (r runner) Run(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	start := time.Now()
	o := r(ctx, a)
	o.Started, o.Finished = start, time.Now()
	return o
}

// cluster is a master and some workers on an in-memory network, usually in a bubble.
type cluster struct {
	t        testing.TB
	log      *log.Logger
	net      *memnet.Network
	m        *Master
	hub      *wire.Hub
	workers  map[string]*clusterWorker
	change   func(*Config) // of the master
	dir      string        // of the master's journal; "": none
	journal  *journal.Journal
	delayed  *delayedJournal // the journal of the master in withDelayedJournal
	outboxes string          // directory of the workers' journals; "": none
	mu       sync.Mutex
	addrs    map[string]string // by node id
}

type clusterWorker struct {
	id, name, ip string
	journal      *journal.Journal // nil: none
	w            *running.Worker
	hub          *wire.Hub
}

// masterHost is the master's address.
const masterHost = "10.0.0.100"

// inBubble runs a test with a master and n workers with two slots each, which run r.
func inBubble(t *testing.T, n int, r runner, test func(t *testing.T, b *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		b := newCluster(t, bounds.Log(t, testLog{t}))
		for i := range n {
			b.add(fmt.Sprintf("w%d", i+1), r)
		}
		defer b.close()
		test(t, b)
	})
}

// withJournals is inBubble with journals for the master and the workers.
func withJournals(t *testing.T, n int, r runner, test func(t *testing.T, b *cluster)) {
	dir, boxes := t.TempDir(), t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		b := newCluster(t, bounds.Log(t, testLog{t}), func(b *cluster) { b.dir, b.outboxes = dir, boxes })
		for i := range n {
			b.add(fmt.Sprintf("w%d", i+1), r)
		}
		defer b.close()
		test(t, b)
	})
}

// newCluster returns a cluster with a master and no workers.
func newCluster(t testing.TB, l *log.Logger, options ...func(*cluster)) *cluster {
	b := &cluster{t: t, log: l, net: memnet.New(), workers: map[string]*clusterWorker{}, addrs: map[string]string{}, change: func(*Config) {}}
	for _, o := range options {
		o(b)
	}
	b.startMaster()
	return b
}

func (b *cluster) startMaster() {
	b.t.Helper()
	b.makeMaster()
	b.linkMaster()
}

// makeMaster makes a master that cannot open links yet.
func (b *cluster) makeMaster() {
	b.t.Helper()
	cfg := DefaultConfig()
	cfg.Node, cfg.Links, cfg.Logger = nodeID("m"), (*clusterLinks)(b), b.log
	var err error
	if b.dir != "" {
		b.journal = b.openJournal(b.dir, cfg.Node)
		cfg.Journal = b.journal
	}
	b.change(&cfg)
	if b.m, err = New(cfg); err != nil {
		b.t.Fatal(err)
	}
}

func (b *cluster) linkMaster() {
	b.t.Helper()
	b.hub = b.newHub(nodeID("m"), "m", masterHost, wire.Config{Master: b.m, Events: b.m})
	b.m.Resume()
}

func (b *cluster) openJournal(dir, node string) *journal.Journal {
	b.t.Helper()
	cfg := journal.DefaultConfig()
	cfg.Dir, cfg.Node, cfg.Logger = dir, node, b.log
	j, err := journal.Open(cfg)
	if err != nil {
		b.t.Fatal(err)
	}
	return j
}

// killMaster ends the master like kill -9. What it has accepted is on disk.
func (b *cluster) killMaster() {
	b.t.Helper()
	b.net.Host(masterHost).Kill()
	b.stopMaster()
}

func (b *cluster) stopMaster() {
	b.m.Close()
	b.hub.Close()
	if b.journal != nil {
		if err := b.journal.Close(); err != nil {
			b.t.Error(err)
		}
	}
}

// restartMaster starts the killed master again, and adds the workers to it.
func (b *cluster) restartMaster() {
	b.t.Helper()
	b.startMaster()
	for _, w := range b.workers {
		b.m.Update(w.info())
	}
}

type clusterLinks cluster

func (b *clusterLinks) Connect(ctx context.Context, node string) (*wire.Link, error) {
	return b.hub.Connect(ctx, node)
}

type testLog struct{ t testing.TB }

func (l testLog) Write(p []byte) (int, error) {
	l.t.Log(strings.TrimSpace(string(p)))
	return len(p), nil
}

// nodeID returns a valid id for a short name.
func nodeID(name string) string {
	name = strings.NewReplacer("0", "z", "1", "y", "8", "x", "9", "v").Replace(name)
	return (name + strings.Repeat("a", 26))[:26]
}

func (b *cluster) newHub(id, name, ip string, cfg wire.Config) *wire.Hub {
	b.t.Helper()
	host := b.net.Host(ip)
	l, p, err := host.Listen(b.t.Context(), ip+":44201")
	if err != nil {
		b.t.Fatal(err)
	}
	p.Close()
	b.mu.Lock()
	b.addrs[id] = ip + ":44201"
	b.mu.Unlock()
	cfg.Self = wire.Hello{Node: id, Boot: fmt.Sprint(time.Now().UnixNano()), Cluster: "test", Name: name}
	cfg.Listener = l
	cfg.Dial = func(ctx context.Context, node string) (net.Conn, error) {
		b.mu.Lock()
		addr := b.addrs[node]
		b.mu.Unlock()
		return host.Dial(ctx, addr)
	}
	hub, err := wire.NewHub(cfg)
	if err != nil {
		b.t.Fatal(err)
	}
	hub.Start()
	return hub
}

// add starts a worker, or restarts it after a kill.
func (b *cluster) add(name string, r runner, change ...func(*running.Config)) *clusterWorker {
	b.t.Helper()
	cfg := running.DefaultConfig()
	cfg.Name, cfg.Slots = name, 2
	cfg.Runners = map[tasks.Kind]running.Runner{tasks.Command: r, tasks.Function: r}
	cfg.Logger = b.log
	var j *journal.Journal
	if b.outboxes != "" {
		j = b.openJournal(filepath.Join(b.outboxes, name), nodeID(name))
		cfg.Journal = j
	}
	for _, f := range change {
		f(&cfg)
	}
	w, err := running.New(cfg)
	if err != nil {
		b.t.Fatal(err)
	}
	w.Start()
	n, err := strconv.Atoi(strings.TrimPrefix(name, "w"))
	if err != nil {
		b.t.Fatal(err)
	}
	ip := fmt.Sprintf("10.0.%d.%d", n/100, n%100) // lower than the master's
	bw := &clusterWorker{id: nodeID(name), name: name, ip: ip, w: w, journal: j}
	bw.hub = b.newHub(bw.id, name, ip, wire.Config{Worker: w, Load: w.Load})
	b.workers[name] = bw
	b.m.Update(bw.info())
	return bw
}

func (w *clusterWorker) info() dispatch.Worker {
	return dispatch.Worker{ID: w.id, Boot: "1", Name: w.name, Slots: 2, Available: true, Known: true,
		Kinds: []tasks.Kind{tasks.Command, tasks.Function}, Functions: []string{"f"}}
}

// kill ends a worker like kill -9. What it has written to disk stays.
func (b *cluster) kill(name string) {
	w := b.workers[name]
	delete(b.workers, name)
	b.net.Host(w.ip).Kill()
	w.stop(b.t)
}

func (w *clusterWorker) stop(t testing.TB) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := w.w.Close(ctx); err != nil {
		t.Error(err)
	}
	w.hub.Close()
	if w.journal != nil {
		if err := w.journal.Close(); err != nil {
			t.Error(err)
		}
	}
}

func (b *cluster) close() {
	b.stopMaster()
	for _, w := range b.workers {
		w.stop(b.t)
	}
}

// cmd returns a submission of a command whose argv[0] tells the runner what to do.
func cmd(what string, target tasks.Target, change ...func(*tasks.Options)) tasks.Submission {
	s := tasks.Submission{Task: tasks.Task{Kind: tasks.Command, Argv: []string{what}}, Target: target, Options: tasks.DefaultOptions()}
	for _, f := range change {
		f(&s.Options)
	}
	return s
}

func (b *cluster) submit(s tasks.Submission) *Run {
	b.t.Helper()
	r, err := b.m.Submit(b.t.Context(), s)
	if err != nil {
		b.t.Fatal(err)
	}
	return r
}

func (b *cluster) wait(r *Run) []tasks.Result {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), time.Hour)
	defer cancel()
	rs, err := r.Wait(ctx)
	if err != nil {
		b.t.Fatalf("run has not ended after an hour: %+v", r.Tasks())
	}
	return rs
}

// succeeded returns the outcome of a successful attempt.
func succeeded() tasks.Outcome { return tasks.Outcome{} }

// stopped waits until the attempt is stopped, and returns its outcome.
func stopped(ctx context.Context) tasks.Outcome {
	<-ctx.Done()
	return tasks.Outcome{Code: tasks.Cancelled, Text: context.Cause(ctx).Error()}
}

// sendResult sends an outcome like a worker.
func sendResult(l *wire.Link, k wire.Key, o *tasks.Outcome) error {
	r, err := wire.NewResult(k, o)
	if err != nil {
		return err
	}
	return l.SendResult(r)
}
