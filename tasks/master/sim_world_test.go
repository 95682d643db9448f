package master

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/wire"
	running "github.com/scagent/scagent/tasks/worker"
)

// world executes a plan: masters with journals in memory, and workers, on an in-memory network. One goroutine
// causes all events, apart from those of clients and nodes.
type world struct {
	p         *plan
	net       *memnet.Network
	log       *log.Logger
	began     time.Time
	queue     []event // future events in order
	masters   []*simMaster
	workers   []*simWorker
	harness   *history.Log
	histories []*nodeHistory // of all nodes
	clients   sync.WaitGroup

	// mu guards the fields below. It is locked after all locks of nodes.
	mu       sync.Mutex
	addrs    map[string]string // by node id
	runs     []*acceptedRun    // by submission; nil: it was not accepted
	final    map[tasks.ID]tasks.State
	begun    map[tasks.ID]int       // how often each task was started
	apart    map[runWorker]tasks.ID // the task that a worker has done, of a run for different workers
	active   int                    // runners that have not returned
	truth    bytes.Buffer           // history written by the tasks themselves
	pid      int
	mistakes []string

	idle map[pair]time.Duration // since when a worker is idle although it could run a queued task
}

// runWorker is a worker that has run a task of a run for several workers.
type runWorker struct {
	run    tasks.ID
	worker string
}

type event struct {
	at time.Duration
	do func()
}

// acceptedRun is an accepted submission as its client knows it.
type acceptedRun struct {
	start *nodeStart // of the master that accepted it
	owner *simMaster
	run   *Run
	ids   []tasks.ID
}

// nodeStart is one start of a node.
type nodeStart struct {
	dead    chan struct{} // closed when the node is killed
	ended   atomic.Bool   // set when the node is killed
	history *historyWriter
}

func (l *nodeStart) kill() {
	l.history.lost.Store(true)
	l.ended.Store(true)
	close(l.dead)
}

// nodeHistory is the history of a node over all its starts.
type nodeHistory struct {
	name string
	mu   sync.Mutex
	b    bytes.Buffer
}

// historyWriter writes the history of one start. It discards writes after a kill.
type historyWriter struct {
	*nodeHistory
	lost atomic.Bool
}

func (p *historyWriter) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.lost.Load() {
		p.b.Write(b)
	}
	return len(b), nil
}

func (w *world) newHistory(name string) *nodeHistory {
	t := &nodeHistory{name: name}
	w.histories = append(w.histories, t)
	return t
}

func newWorld(p *plan, l *log.Logger) *world {
	w := &world{
		p: p, net: memnet.New(), log: l, began: time.Now(), runs: make([]*acceptedRun, len(p.tasks)),
		addrs: map[string]string{}, final: map[tasks.ID]tasks.State{}, begun: map[tasks.ID]int{}, apart: map[runWorker]tasks.ID{}, idle: map[pair]time.Duration{},
	}
	w.harness = history.New(&historyWriter{nodeHistory: w.newHistory("harness")}, history.Event{Node: nodeID("harness"), Boot: "1"})
	w.net.SetDelay(p.delay)
	for i := range p.slots {
		sw := &simWorker{w: w, i: i, name: fmt.Sprintf("w%d", i+1), ip: fmt.Sprintf("10.0.0.%d", i+1)}
		sw.id, sw.allHistory = nodeID(sw.name), w.newHistory(sw.name)
		w.workers = append(w.workers, sw)
	}
	for i := range p.masters {
		// one id is lower and one higher than those of the workers, so both ends of a link dial
		sm := &simMaster{w: w, i: i, name: string("mz"[i]), ip: fmt.Sprintf("10.0.1.%d", i+1), disk: newSimDisk()}
		sm.id, sm.allHistory = nodeID(sm.name), w.newHistory(sm.name)
		w.masters = append(w.masters, sm)
	}
	return w
}

func (w *world) wrong(format string, a ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mistakes = append(w.mistakes, fmt.Sprintf(format, a...))
}

// Errorf has the form of testing.T.Errorf, for shared checks.
func (w *world) Errorf(format string, a ...any) { w.wrong(format, a...) }

func (w *world) now() time.Duration { return time.Since(w.began) }

func (w *world) at(at time.Duration, do func()) {
	i, _ := slices.BinarySearchFunc(w.queue, at, func(e event, at time.Duration) int { return cmp.Or(cmp.Compare(e.at, at), -1) })
	w.queue = slices.Insert(w.queue, i, event{at, do})
}

func (w *world) after(d time.Duration, do func()) { w.at(w.now()+d, do) }

// runEvents executes all events up to a time.
func (w *world) runEvents(until time.Duration) {
	for len(w.queue) > 0 && w.queue[0].at <= until {
		e := w.queue[0]
		w.queue = w.queue[1:]
		time.Sleep(e.at - w.now())
		e.do()
	}
	time.Sleep(until - w.now())
}

func (w *world) newHub(id, name, ip, boot string, cfg wire.Config) *wire.Hub {
	host := w.net.Host(ip)
	addr := ip + ":44201"
	l, p, err := host.Listen(context.Background(), addr)
	if err != nil {
		panic(err)
	}
	p.Close()
	w.mu.Lock()
	w.addrs[id] = addr
	w.mu.Unlock()
	cfg.Self = wire.Hello{Node: id, Boot: boot, Cluster: "test", Name: name}
	cfg.Listener, cfg.Logger = l, w.log
	cfg.Dial = func(ctx context.Context, node string) (net.Conn, error) {
		w.mu.Lock()
		addr := w.addrs[node]
		w.mu.Unlock()
		return host.Dial(ctx, addr)
	}
	hub, err := wire.NewHub(cfg)
	if err != nil {
		panic(err)
	}
	return hub // not started yet
}

func newBoot() string { return fmt.Sprint(time.Now().UnixNano()) }

// simMaster is a master over its starts.
type simMaster struct {
	w            *world
	i            int
	id, name, ip string
	allHistory   *nodeHistory
	disk         *simDisk
	holds        int // faults that keep it stopped
	diskFaults   int // faults of its disk
	life         *nodeStart
	m            *Master // nil while it is stopped
	hub          *wire.Hub
	journal      *simJournal
	history      *history.Log
}

// hubLinks has the links of one start.
type hubLinks struct{ hub *wire.Hub }

func (l *hubLinks) Connect(ctx context.Context, node string) (*wire.Link, error) {
	return l.hub.Connect(ctx, node)
}

// start starts the master unless it runs or a fault keeps it stopped.
func (s *simMaster) start() {
	if s.m != nil || s.holds > 0 {
		return
	}
	if err := s.open(); err != nil && s.diskFaults == 0 {
		s.w.wrong("master %s cannot be started: %v", s.name, err)
	}
}

func (s *simMaster) open() error {
	p, w := &s.w.p.masters[s.i], s.w
	j := s.disk.open()
	boot := newBoot()
	l := &nodeStart{dead: make(chan struct{}), history: &historyWriter{nodeHistory: s.allHistory}}
	h := history.New(l.history, history.Event{Node: s.id, Boot: boot})
	links := &hubLinks{}
	cfg := DefaultConfig()
	cfg.Node, cfg.Links, cfg.Logger, cfg.Journal, cfg.History = s.id, links, w.log, j, h
	cfg.MaxRetained, cfg.MaxKept = p.maxRetained, p.maxKept
	cfg.Changed = func(r tasks.Result) { w.changed(l, r) }
	m, err := New(cfg)
	if err != nil {
		j.Close()
		h.Close()
		return err
	}
	m.sched.Random = rand.New(rand.NewPCG(w.p.seed, uint64(s.i)))
	s.m, s.life, s.journal, s.history = m, l, j, h
	links.hub = w.newHub(s.id, s.name, s.ip, boot, wire.Config{Master: m, Events: m})
	s.hub = links.hub
	s.hub.Start()
	m.Resume()
	for i, sw := range w.workers {
		w.after(time.Duration(i)*100*time.Millisecond, func() {
			if s.m == m && sw.worker != nil {
				m.Update(sw.info())
			}
		})
	}
	return nil
}

// changed checks a new state of a task against the states before.
func (w *world) changed(l *nodeStart, r tasks.Result) {
	if l.ended.Load() {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	old, ended := w.final[r.ID]
	switch {
	case ended:
		w.mistakes = append(w.mistakes, fmt.Sprintf("task %s is %s and had ended as %s", r.ID, r.State, old))
	case r.State.Final():
		w.final[r.ID] = r.State
	}
}

// kill ends the master like kill -9 or a crash of its machine.
func (s *simMaster) kill(f fault) {
	s.life.kill()
	s.journal.crash(rand.New(rand.NewPCG(f.r, 7)))
	s.w.net.Host(s.ip).Kill()
	s.stop()
}

func (s *simMaster) stop() {
	if n := s.m.Stats().Stuck; n > 0 {
		s.w.wrong("%d tasks were stuck on master %s", n, s.name)
	}
	s.m.Close()
	s.hub.Close()
	s.journal.Close()
	s.history.Close()
	s.m = nil
}

var errDisk = errors.New("input/output error")

// simWorker is a worker over its starts.
type simWorker struct {
	w            *world
	i            int
	id, name, ip string
	allHistory   *nodeHistory
	holds        int
	boot         string
	life         *nodeStart
	worker       *running.Worker
	hub          *wire.Hub
	history      *history.Log
	drains       []context.CancelFunc
}

func (s *simWorker) info() dispatch.Worker {
	return dispatch.Worker{ID: s.id, Boot: s.boot, Name: s.name, Slots: s.w.p.slots[s.i], Available: true, Known: true,
		Kinds: []tasks.Kind{tasks.Command}}
}

func (s *simWorker) start() {
	if s.worker != nil || s.holds > 0 {
		return
	}
	w := s.w
	s.boot = newBoot()
	l := &nodeStart{dead: make(chan struct{}), history: &historyWriter{nodeHistory: s.allHistory}}
	h := history.New(l.history, history.Event{Node: s.id, Boot: s.boot, Slots: w.p.slots[s.i], Kinds: []tasks.Kind{tasks.Command}})
	cfg := running.DefaultConfig()
	cfg.Name, cfg.Slots, cfg.MaxQueued, cfg.KeepOutcome = s.name, w.p.slots[s.i], w.p.queues[s.i], keepOutcome
	cfg.KeepDetached = keepOutcome
	cfg.Retain = keepOutcome // a link may lose an ack, and no master dials for that alone
	cfg.Runners = map[tasks.Kind]running.Runner{tasks.Command: runner(func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		return w.run(ctx, l, a, w.p.defect(s.i))
	})}
	cfg.Logger, cfg.History = w.log, h
	if n := w.p.rejectEvery[s.i]; n > 0 {
		cfg.Check = func(t *tasks.Task) error {
			if number(t.Argv[1])%n == 0 {
				return errors.New("policy: not this one")
			}
			return nil
		}
	}

	var hub *wire.Hub // of this start
	cfg.Reconnect = func(ctx context.Context, master string) { hub.Connect(ctx, master) }

	worker, err := running.New(cfg)
	if err != nil {
		panic(err)
	}
	worker.Start()
	s.worker, s.life, s.history = worker, l, h
	hub = w.newHub(s.id, s.name, s.ip, s.boot, wire.Config{Worker: worker, Load: worker.Load})
	s.hub = hub
	s.hub.Start()
	for i, sm := range w.masters {
		w.after(time.Duration(i)*30*time.Millisecond, func() {
			if sm.m != nil && s.worker == worker {
				sm.m.Update(s.info())
			}
		})
	}
}

// keepOutcome is shorter than usual, since worlds are short.
const keepOutcome = time.Minute

func (s *simWorker) stop() {
	for _, cancel := range s.drains {
		cancel()
	}
	s.drains = nil
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := s.worker.Close(ctx); err != nil {
		s.w.wrong("worker %s: %v", s.name, err)
	}
	s.hub.Close()
	s.history.Close()
	s.worker = nil
}

func (s *simWorker) kill() {
	s.life.kill()
	s.w.net.Host(s.ip).Kill()
	s.stop()
}

func number(s string) int { n, _ := strconv.Atoi(s); return n }

// diskIsFull is the outcome of a worker with a full disk.
const diskIsFull = "work directory: the disk is full"

// run runs a task as its argv says, and adds that to the history.
func (w *world) run(ctx context.Context, l *nodeStart, a *execution.Attempt, d defect) tasks.Outcome {
	if d == fullDisk {
		return tasks.Outcome{Code: tasks.Internal, Fault: tasks.FaultStart, Text: diskIsFull}
	}
	argv := a.Task.Argv[1:]
	lasts := time.Duration(number(argv[1])) * time.Millisecond
	switch d {
	case failsFast:
		lasts = min(lasts, time.Millisecond)
	case sluggish:
		lasts *= 5
	}
	w.mu.Lock()
	w.active++
	w.begun[a.ID]++
	w.pid++
	nth, pid := w.begun[a.ID], w.pid
	fmt.Fprintf(&w.truth, "%s %d %d start %d\n", a.ID, a.N, pid, time.Now().UnixNano())
	w.mu.Unlock()
	defer func() {
		w.mu.Lock()
		w.active--
		w.mu.Unlock()
	}()
	a.Stdout.Write(make([]byte, number(argv[2])))
	select {
	case <-time.After(lasts):
	case <-l.dead:
		return tasks.Outcome{Code: tasks.Internal}
	case <-ctx.Done():
		select {
		case <-l.dead:
		case <-a.Kill:
		case <-time.After(time.Duration(number(argv[4])) * time.Millisecond):
		}
		if stop, ok := errors.AsType[*tasks.StopError](context.Cause(ctx)); ok && stop.Reason == tasks.StopTimeout {
			return tasks.Outcome{Code: tasks.Timeout, Text: stop.Error()}
		}
		return tasks.Outcome{Code: tasks.Cancelled, Text: context.Cause(ctx).Error()}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if l.ended.Load() {
		return tasks.Outcome{Code: tasks.Internal}
	}
	fmt.Fprintf(&w.truth, "%s %d %d end %d\n", a.ID, a.N, pid, time.Now().UnixNano())
	if nth <= number(argv[3]) || d == failsFast {
		return tasks.Outcome{Code: tasks.Exit, Exit: 1}
	}
	return tasks.Outcome{Value: []byte(argv[0]), Encoding: tasks.JSON}
}

// submit is a client that submits a task.
func (w *world) submit(i int) {
	t := &w.p.tasks[i]
	s := w.masters[t.master]
	m, l := s.m, s.life
	if m == nil {
		return
	}
	w.clients.Go(func() {
		var run *Run
		var f *Follower
		var err error
		if t.inputs > 0 {
			run, f, err = submitBatch(m, t)
		} else if t.follow {
			run, f, err = m.SubmitFollowed(context.Background(), t.sub)
		} else {
			run, err = m.Submit(context.Background(), t.sub)
		}
		if err != nil || l.ended.Load() {
			return
		}
		a := &acceptedRun{start: l, owner: s, run: run}
		for _, r := range run.Tasks() {
			a.ids = append(a.ids, r.ID)
		}
		w.mu.Lock()
		w.runs[i] = a
		w.mu.Unlock()
		if f != nil {
			w.follow(f, a)
		}
	})
}

// submitBatch is a client that submits a detached batch.
func submitBatch(m *Master, t *taskPlan) (*Run, *Follower, error) {
	b, err := m.OpenBatch(t.sub.Target, t.sub.Options, 0)
	if err != nil {
		return nil, nil, err
	}
	for range t.inputs {
		if _, err := b.Add(context.Background(), &t.sub.Task); err != nil {
			b.Cancel(tasks.StopCancel)
			return nil, nil, err
		}
	}
	err = b.Commit()
	if err != nil || !t.follow {
		return b.Run, nil, err
	}
	f, err := m.Follow(b.ID())
	return b.Run, f, err
}

// follow reads all events of a follower.
func (w *world) follow(f *Follower, a *acceptedRun) {
	defer f.Close()
	results := 0
	for {
		e, err := f.Next(context.Background())
		switch {
		case err == io.EOF:
			if results != len(a.ids) {
				w.wrong("a follower of %d tasks was given %d results", len(a.ids), results)
			}
			return
		case err != nil:
			if !errors.Is(err, ErrClosed) {
				w.wrong("a follower was given %v", err)
			}
			return
		case e.Type == EventResult:
			results++
		}
	}
}

// cancel is a client that cancels a task.
func (w *world) cancel(c cancelPlan) {
	w.mu.Lock()
	a := w.runs[c.of]
	w.mu.Unlock()
	if a == nil || a.owner.m == nil {
		return
	}
	m, l, h := a.owner.m, a.owner.life, a.owner.history
	id, ids := a.run.ID(), a.ids
	if !c.whole {
		id, ids = a.ids[0], a.ids[:1]
	}
	w.clients.Go(func() {
		n, err := m.Cancel(id, tasks.StopCancel)
		if err != nil || n == 0 || l.ended.Load() {
			return
		}
		for _, id := range ids {
			h.Add(history.Event{Name: history.CancelledTold, Task: id})
		}
	})
}
