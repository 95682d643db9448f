package keeper

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"maps"
	"math/rand/v2"
	"net"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/wire"
	"github.com/scagent/scagent/tasks/worker"
	"github.com/scagent/scagent/test/harness/suite"
)

var (
	simSeeds = flag.Int("sim.seeds", 0, "how many worlds are simulated; 0: the usual number")
	simFrom  = flag.Int("sim.from", 1, "the first seed")
)

// TestKeeperWorlds submits jobs to three keepers that are killed, cut off and paused at random. Their disks fill
// up, their links narrow, and their power fails. The seed fixes the faults and the jobs, but not the timeouts of Raft,
// so a failure may need -count to show again.
func TestKeeperWorlds(t *testing.T) {
	seeds := *simSeeds
	if seeds == 0 {
		seeds = suite.Size(suite.Amount(2, 5), 50)
	}

	// A world has few live objects and much garbage.
	percent := debug.SetGCPercent(800)
	t.Cleanup(func() { debug.SetGCPercent(percent) })

	for seed := *simFrom; seed < *simFrom+seeds; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			inCluster(t, 3, func(t *testing.T, c *cluster) { runWorld(c, uint64(seed)) })
		})
	}
}

const (
	worldFaults = 6
	worldJobs   = 14
)

// world is a cluster whose leader runs a master, with two workers.
type world struct {
	*cluster
	workers []dispatch.Worker
	probes  int  // submissions of finishJob
	wiped   bool // a disk was lost, and the keepers have not reported since that they lack nothing

	mu       sync.Mutex
	pools    map[*host]*runningPool
	accepted map[tasks.ID]*job
	starts   map[tasks.ID]int
	files    map[string]bool        // by hash: whether a job needs it to the end
	ran      map[tasks.ID]time.Time // when an attempt first ran to its end
	cramped  time.Time              // until then a majority lacked room, so the master was free to remove ended jobs
}

// runningPool is the member pool on one host.
type runningPool struct {
	*master.Master
	term *Term
	host *host
}

// job is an accepted task.
type job struct {
	atMostOnce bool
	input      *tasks.Content
	term       uint64 // of Raft, in which it was accepted
	lost       bool
	removed    bool   // after its end, while a majority lacked room
	result     string // the first that a master has shown
}

func runWorld(c *cluster, seed uint64) {
	w := &world{
		cluster:  c,
		pools:    map[*host]*runningPool{},
		accepted: map[tasks.ID]*job{},
		starts:   map[tasks.ID]int{},
		files:    map[string]bool{},
		ran:      map[tasks.ID]time.Time{},
	}
	c.lead = w.runPool
	for i := range 2 {
		defer w.startWorker(i)()
	}
	c.keep(c.hosts...)

	var submitters sync.WaitGroup
	defer submitters.Wait()
	defer w.mendAll() // after a failure, a submitter may still wait for a disk

	random := rand.New(rand.NewPCG(seed, 0))
	for n := range worldJobs {
		at, kind, which := upTo(random, worldFaults*2*time.Second), random.IntN(5), random.IntN(3)
		submitters.Go(func() {
			time.Sleep(at)
			w.submit(n, kind, which)
		})
	}
	for range worldFaults {
		w.fault(random)
		time.Sleep(upTo(random, 3*time.Second))
		w.look()
	}
	w.mendAll()
	submitters.Wait()

	w.checkProgress(random)
	w.mendAll()
	w.judge()
}

func upTo(random *rand.Rand, d time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(d)))
}

// startWorker starts a worker, and returns a function that stops it.
func (w *world) startWorker(i int) (stop func()) {
	name := string(rune('b' + i))
	info := dispatch.Worker{ID: strings.Repeat(name, 26), Boot: "1", Name: name, Slots: 2, Available: true, Known: true, Kinds: []tasks.Kind{tasks.Command}}
	w.workers = append(w.workers, info)
	cfg := worker.DefaultConfig()
	cfg.Name, cfg.Slots, cfg.Runners, cfg.Logger = name, info.Slots, map[tasks.Kind]worker.Runner{tasks.Command: w}, log.New(io.Discard, "", 0)
	cfg.Open = w.open
	running, err := worker.New(cfg)
	w.must(err)
	l, packets, err := w.net.Host(workerIP(info.ID)).Listen(w.t.Context(), workerIP(info.ID)+":1")
	w.must(err)
	packets.Close()
	var mu sync.Mutex
	var newest int64
	hub, err := wire.NewHub(wire.Config{
		Self: wire.Hello{Node: info.ID, Boot: info.Boot, Cluster: "test", Name: name}, Listener: l,
		Worker: running, Events: workerEvents{running}, Load: running.Load,
		Check: func(_ net.Conn, peer wire.Hello) (wire.Rights, error) { // the fence of the agent
			mu.Lock()
			defer mu.Unlock()
			boot, _ := strconv.ParseInt(peer.Boot, 36, 64)
			if newest = max(newest, boot); boot < newest {
				return 0, errors.New("another keeper leads now")
			}
			return ^wire.Rights(0), nil
		},
	})
	w.must(err)
	hub.Start()
	return func() {
		running.Close(context.Background())
		hub.Close()
	}
}

func workerIP(node string) string { return fmt.Sprint("10.0.0.", node[0]) }

type workerEvents struct{ w *worker.Worker }

func (workerEvents) Up(*wire.Link)                {}
func (workerEvents) Load(*wire.Link, wire.Load)   {}
func (e workerEvents) Down(l *wire.Link, _ error) { e.w.LinkDown(l) }

// Run runs an attempt. Its output differs from that of other attempts.
func (w *world) Run(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	w.mu.Lock()
	w.starts[a.ID]++
	n := w.starts[a.ID]
	w.mu.Unlock()
	o := tasks.Outcome{Started: time.Now()}
	sleep(ctx, 1500*time.Millisecond)
	if o.Finished = time.Now(); ctx.Err() != nil {
		o.Code, o.Text = tasks.Cancelled, context.Cause(ctx).Error()
	}
	fmt.Fprint(a.Stdout, "start ", n)
	if slices.Contains(a.Task.Argv, largeOutput) {
		a.Stdout.Write(padding)
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if ctx.Err() == nil && w.ran[a.ID].IsZero() {
		w.ran[a.ID] = o.Finished
	}
	return o
}

// open waits for a leader that has the input of a task.
func (w *world) open(ctx context.Context, _ string, c *tasks.Content, _ blob.Kin) (io.ReadCloser, error) {
	for {
		for _, p := range w.running() {
			if f, _, err := p.term.Blobs().Get(c.Blob); err == nil {
				return f, nil
			}
		}
		if !sleep(ctx, 500*time.Millisecond) {
			return nil, ctx.Err()
		}
	}
}

type links struct{ hub *wire.Hub }

func (l *links) Connect(ctx context.Context, node string) (*wire.Link, error) {
	return l.hub.Connect(ctx, node)
}

// termContents keeps the contents of a master in the blobs of a Term.
type termContents struct {
	master.NoContents
	term *Term
}

func (s termContents) Hold(c *tasks.Content)       { s.term.Blobs().Hold(c.Blob) }
func (s termContents) Release(c *tasks.Content)    { s.term.Blobs().Release(c.Blob) }
func (s termContents) Discard(c *tasks.Content)    { s.Release(c) }
func (s termContents) Sync(c *tasks.Content) error { return s.term.Sync(c.Blob) }

// runPool runs a master on a Term. A host that is cut off from the keepers still reaches the workers.
func (w *world) runPool(ctx context.Context, h *host, t *Term) error {
	l, machine := &links{}, w.net.Host(h.ip())
	cfg := master.DefaultConfig()
	cfg.Node, cfg.Links, cfg.Journal, cfg.Logger = t.Node(), l, t, log.New(h, "", 0)
	cfg.Contents = termContents{term: t}
	m, err := master.New(cfg)
	if err != nil {
		return err
	}
	l.hub, err = wire.NewHub(wire.Config{
		Self: wire.Hello{Node: t.Node(), Boot: t.Boot(), Cluster: "test", Name: Name}, Master: m, Events: m,
		Dial: func(ctx context.Context, node string) (net.Conn, error) {
			return machine.Dial(ctx, workerIP(node)+":1")
		},
	})
	if err != nil {
		m.Close()
		return err
	}
	l.hub.Start()
	m.Resume()
	for _, info := range w.workers {
		m.Update(info)
	}
	t.Started(m)
	h.term.Store(t)
	w.mu.Lock()
	w.pools[h] = &runningPool{m, t, h}
	w.mu.Unlock()

	<-ctx.Done()
	w.mu.Lock()
	delete(w.pools, h)
	w.mu.Unlock()
	h.term.Store(nil)
	m.Close()
	l.hub.Close()
	return nil
}

// running returns the masters, of which all but one are deposed.
func (w *world) running() (pools []*runningPool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, h := range w.hosts {
		if p := w.pools[h]; p != nil {
			pools = append(pools, p)
		}
	}
	return pools
}

// submit submits one job to any master. It may be refused.
func (w *world) submit(n, kind, which int) {
	pools := w.running()
	for ; len(pools) == 0; pools = w.running() {
		if !sleep(w.t.Context(), 500*time.Millisecond) || time.Now().Minute() > 5 {
			return
		}
	}

	p := pools[which%len(pools)]
	command := "job"
	if n%4 == 0 && kind != 4 && w.anyNarrow() { // large outputs cost time, and matter only there
		command = largeOutput
	}
	w.submitAt(p, n, kind, command)
}

// submitAt submits a job to a master, and returns its tasks if the master accepts it.
func (w *world) submitAt(p *runningPool, n, kind int, command string) []tasks.ID {
	ctx := w.t.Context()
	s := tasks.Submission{Task: tasks.Task{Kind: tasks.Command, Argv: []string{command}}, Target: tasks.Any(), Options: tasks.DefaultOptions()}
	s.Options.Detached, s.Options.Unmatched, s.Options.WaitWorkers = true, true, time.Hour
	if kind >= 2 {
		hash, size, err := p.term.Blobs().Put(ctx, strings.NewReader(fmt.Sprint("input ", n)), 100, blob.PutOptions{})
		if err != nil {
			w.logf("the input of job %d: %v", n, err)
			return nil
		}
		defer p.term.Blobs().Withdraw(hash)
		s.Task.Stdin = &tasks.Content{Blob: hash, Size: size}
		w.mu.Lock()
		w.files[hash] = false
		w.mu.Unlock()
	}
	switch kind {
	case 1, 2:
		s.Options.Attempts = 1
	case 3:
		s.Target.Where = "data.never == 1"
	}
	ids, err := submitTo(ctx, p.Master, s, kind == 4)
	w.logf("job %d of kind %d: %v, %v", n, kind, ids, err)
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case err != nil && (kind == 2 || kind == 3): // the next leader may have the job all the same, and need its file
		delete(w.files, s.Task.Stdin.Blob)
	case kind == 3: // it waits for ever
		w.files[s.Task.Stdin.Blob] = true
	case err == nil:
		for _, id := range ids {
			w.accepted[id] = &job{atMostOnce: s.Options.Attempts == 1, input: s.Task.Stdin, term: p.term.number}
		}
		return ids
	}
	return nil
}

// submitTo submits a task, or a detached batch with three of them.
func submitTo(ctx context.Context, m *master.Master, s tasks.Submission, batch bool) (ids []tasks.ID, err error) {
	if !batch {
		run, err := m.Submit(ctx, s)
		if err != nil {
			return nil, err
		}
		return []tasks.ID{run.Tasks()[0].ID}, nil
	}
	s.Options.Durable = true
	b, err := m.OpenBatch(s.Target, s.Options, 3)
	for i := 0; i < 3 && err == nil; i++ {
		task := s.Task
		var id tasks.ID
		id, err = b.Add(ctx, &task)
		ids = append(ids, id)
	}
	if err != nil {
		return nil, err
	}
	return ids, b.Commit()
}

// look compares the results that the masters show with the earlier ones. Its error names a task without a result.
func (w *world) look() (open error) {
	pools := w.running()
	if len(pools) == 0 {
		return errors.New("no host runs the member pool")
	}
	w.mu.Lock()
	accepted := maps.Clone(w.accepted)
	w.mu.Unlock()
	for _, p := range pools {
		if p.host.disk().stopsJournal() { // reads wait for the pending writes
			open = fmt.Errorf("%s leads with a full disk", p.host.Name)
			continue
		}
		for id, j := range accepted {
			r, err := p.Task(id)
			if errors.Is(err, tasks.ErrUnknown) && p.term.ctx.Err() == nil && p.term.number >= j.term {
				w.judgeMissing(id, j)
				continue
			}
			if p.term.ctx.Err() != nil || err != nil || !r.State.Final() {
				open = fmt.Errorf("task %s is %v, %q, %v", id, r.State, r.Waits, err)
				continue
			}
			result := fmt.Sprintf("%v, attempt %d on %s, %.12q of %d bytes %s", r.State, r.Attempt, r.Worker, r.Stdout, len(r.Stdout), r.Text)
			if j.result = cmp.Or(j.result, result); j.result != result {
				w.t.Fatalf("the result of task %s was %s, and is %s", id, j.result, result)
			}
			if j.lost = j.atMostOnce && r.State == tasks.StateLost; r.State != tasks.StateDone && !j.lost {
				w.t.Fatalf("task %s is %s", id, result)
			}
		}
	}
	return open
}

// judgeMissing fails the test for a task that the leader does not know, unless a majority lacked room after its end.
func (w *world) judgeMissing(id tasks.ID, j *job) {
	w.mu.Lock()
	defer w.mu.Unlock()

	ran, hasRun := w.ran[id]
	lostAndRemoved := j.atMostOnce && !w.cramped.IsZero()
	switch {
	case hasRun && ran.Before(w.cramped), lostAndRemoved:
		j.removed = true
	case hasRun:
		w.t.Fatalf("the ended task %s is gone", id)
	default:
		w.t.Fatalf("the accepted task %s is lost", id)
	}
}

// judge checks a world without faults.
func (w *world) judge() {
	w.awaitComplete(3)
	w.await(w.look)
	leader, _ := w.leader()
	leader.kill() // the next leader must show the same results
	leader.start()
	w.awaitComplete(3)
	w.await(w.look)
	w.await(w.checkFiles)
	w.await(w.equal)
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, j := range w.accepted {
		if n := w.starts[id]; j.atMostOnce && n > 1 {
			w.t.Errorf("the at-most-once task %s was started %d times", id, n)
		}
	}
	if strings.Contains(w.logged(), "[ERR] keeper: this keeper has stopped") || strings.Contains(w.logged(), "from a backup") {
		w.t.Error("a keeper has given up its replica")
	}
}

// checkFiles returns an error unless each host has exactly the files that jobs need. It skips the times for which
// files that nobody holds would stay.
func (w *world) checkFiles() (err error) {
	_, t := w.leader()
	for _, j := range w.accepted {
		if j.input != nil && j.lost { // the user may retry it
			w.files[j.input.Blob] = !j.removed
		}
	}
	for hash := range w.files {
		t.Blobs().Expire(hash)
	}
	t.sweep()
	for _, h := range w.hosts {
		if r := h.replica(); r != nil {
			r.files.mu.Lock()
			for hash, since := range r.files.spare {
				r.files.spare[hash] = since.Add(-spareTime / 2)
			}
			r.files.mu.Unlock()
		}
		for hash, needed := range w.files {
			if h.hasFile(hash) != needed {
				err = fmt.Errorf("%s has the file %s: %v; want %v", h.Name, hash, !needed, needed)
			}
		}
	}
	return err
}
