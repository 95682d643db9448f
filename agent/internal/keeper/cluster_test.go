package keeper

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/release"
)

var simLog = flag.Bool("sim.log", false, "print what keepers log")

// cluster is some hosts with a Keeper each. Their requests are calls of the handlers.
type cluster struct {
	t     *testing.T
	hosts []*host
	lead  func(ctx context.Context, h *host, t *Term) error
	wg    sync.WaitGroup  // handlers
	net   *memnet.Network // carries the bodies of requests over narrow links

	mu  sync.Mutex
	log bytes.Buffer
}

type host struct {
	Host
	c   *cluster
	dir string

	process   atomic.Pointer[process] // nil: it is off
	term      atomic.Pointer[Term]    // not nil while it runs the member pool
	announced atomic.Bool
	suspect   atomic.Bool  // the others do not list it as alive
	cut       atomic.Bool  // its requests and those to it get no answer
	delay     atomic.Int64 // of these requests
	rate      atomic.Int64 // of its link, in bytes a second; 0: no limit
	filled    atomic.Int32 // a diskState
	free      atomic.Int64 // bytes on its disk
	copyBytes atomic.Int64 // if not 0, copies to it break off after this number of bytes
	copies    atomic.Int64 // how many have begun

	release atomic.Uint32 // a release.Number; 0: release.Current
}

// process is one run of the agent of a host.
type process struct {
	*Keeper
	handler http.Handler
}

// idleMaster has no jobs.
type idleMaster struct{}

func (idleMaster) MakeRoom(int64) bool                 { return false }
func (idleMaster) SetRetain(time.Duration, int, int64) {}
func (idleMaster) ReadsAll() bool                      { return true }
func (idleMaster) Keeps() (open, unfetched int)        { return 0, 0 }

// inCluster runs a test in a bubble with n hosts that are no keepers yet.
func inCluster(t *testing.T, n int, test func(t *testing.T, c *cluster)) {
	dir, err := os.MkdirTemp("/dev/shm", "keeper") // syncs cost nothing there
	if err != nil {
		dir = t.TempDir()
	}
	defer os.RemoveAll(dir)
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, net: memnet.New()}
		c.lead = func(ctx context.Context, h *host, t *Term) error {
			for _, hash := range t.Blobs().Replica.Hashes() {
				t.Blobs().Hold(hash)
			}
			t.Started(idleMaster{})
			h.term.Store(t)
			defer h.term.Store(nil)
			<-ctx.Done()
			return nil
		}
		for i := range n {
			name := fmt.Sprint("k", i+1)
			h := &host{Host: Host{Node: name, Name: name}, c: c, dir: filepath.Join(dir, name, "pool")}
			c.must(os.Mkdir(filepath.Dir(h.dir), 0o700))
			h.free.Store(1 << 40)
			c.hosts = append(c.hosts, h)
		}
		defer c.close()
		for _, h := range c.hosts {
			h.start()
		}
		test(t, c)
	})
}

// withKeepers is inCluster with three keepers that lack nothing.
func withKeepers(t *testing.T, test func(t *testing.T, c *cluster)) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.keep(c.hosts...)
		test(t, c)
	})
}

func (c *cluster) close() {
	for _, h := range c.hosts {
		h.kill()
	}
	c.wg.Wait()
	if c.t.Failed() || *simLog {
		c.t.Log("\n" + c.logged())
	}
}

func (c *cluster) logf(format string, a ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fmt.Fprintln(&c.log, time.Now().Format("04:05.000"), strings.TrimSpace(fmt.Sprintf(format, a...)))
}

func (c *cluster) logged() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.log.String()
}

// Write logs a line of the host.
func (h *host) Write(line []byte) (int, error) {
	h.c.logf("%s %s", h.Name, line)
	return len(line), nil
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// await waits until check returns nil.
func (c *cluster) await(check func() error) {
	c.t.Helper()
	for began := time.Now(); ; time.Sleep(250 * time.Millisecond) {
		if err := check(); err == nil {
			return
		} else if time.Since(began) > 3*time.Minute {
			c.t.Fatal(err)
		}
	}
}

// newProcess makes the host answer requests, with a Keeper that is not started.
func (h *host) newProcess() *process {
	p := &process{}
	p.Keeper = New(Config{
		Dir: h.dir, Self: h.Host, Logger: log.New(h, "", 0), Transport: transport{h, p},
		Sender:       func(r *http.Request) string { return r.RemoteAddr },
		WhilePresent: whileNotSilent,
		Alive:        func(node string) bool { return !h.c.hosts[node[1]-'1'].suspect.Load() },
		Announce:     h.announced.Store,
		Announced: func() (hosts []Host) {
			for _, h := range h.c.hosts {
				if h.announced.Load() {
					hosts = append(hosts, h.Host)
				}
			}
			return hosts
		},
		Candidates: func() (hosts []Host) {
			for _, other := range h.c.hosts {
				if other != h {
					hosts = append(hosts, other.Host)
				}
			}
			return hosts
		},
		Forget:    func(_, _ string) {},
		Lead:      func(ctx context.Context, t *Term) error { return h.c.lead(ctx, h, t) },
		FreeBytes: func(string) int64 { return h.free.Load() },
		Caches:    budget.New(budget.Config{}),

		Release: cmp.Or(release.Number(h.release.Load()), release.Current),
	})
	p.handler = p.Handler()
	h.process.Store(p)
	return p
}

func (h *host) start() {
	if h.process.Load() == nil {
		h.c.must(h.newProcess().Start())
	}
}

// kill takes the host off the network, and then closes its Keeper.
func (h *host) kill() {
	if p := h.process.Swap(nil); p != nil {
		p.Close()
	}
}

// replica returns the open replica, or nil.
func (h *host) replica() *replica {
	if p := h.process.Load(); p != nil {
		return p.replica.Load()
	}
	return nil
}

// compact makes the host forget its applied entries, so that keepers that are behind need a copy.
func (h *host) compact() {
	if r := h.replica(); r != nil {
		r.post(func() { r.Compact(r.current().Index) })
	}
}

// transport sends the requests of one process.
type transport struct {
	from    *host
	process *process
}

func (tr transport) RoundTrip(req *http.Request) (*http.Response, error) {
	c, ctx := tr.from.c, req.Context()
	to := c.hosts[req.URL.Host[1]-'1']
	if tr.from.cut.Load() || to.cut.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if tr.from.process.Load() != tr.process {
		return nil, errors.New("this host is off")
	}
	in := *req
	in.RemoteAddr = tr.from.Node
	if in.Body == nil {
		in.Body = http.NoBody
	}
	if strings.HasSuffix(in.URL.Path, "/copy") {
		if to.copies.Add(1); to.copyBytes.Load() > 0 {
			in.Body = io.NopCloser(io.LimitReader(in.Body, to.copyBytes.Load()))
			time.Sleep(100 * time.Millisecond)
		}
	}
	in.Body = c.carry(ctx, tr.from, to, in.Body)
	answer := make(chan *http.Response, 1)
	c.wg.Go(func() { // a late request arrives although its sender has given up
		defer close(answer)
		time.Sleep(time.Duration(max(tr.from.delay.Load(), to.delay.Load())))
		if p, w := to.process.Load(), httptest.NewRecorder(); p != nil {
			if p.handler.ServeHTTP(w, &in); to.process.Load() == p {
				answer <- &http.Response{StatusCode: w.Code, Header: w.Header(), ContentLength: -1, Body: io.NopCloser(w.Body)}
			}
		}
	})
	select {
	case res := <-answer:
		if res == nil {
			return nil, errors.New("connection refused")
		}
		res.Body = c.carry(ctx, to, tr.from, res.Body)
		return res, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// set names the keepers.
func (c *cluster) set(hosts ...*host) error {
	s := Settings{RetainBytes: 1 << 30}
	for _, h := range hosts {
		s.Wanted = append(s.Wanted, h.Host)
	}
	return hosts[0].process.Load().Set(c.t.Context(), s)
}

// keep names the keepers, and waits until they lack nothing.
func (c *cluster) keep(hosts ...*host) {
	c.t.Helper()
	c.must(c.set(hosts...))
	c.awaitComplete(len(hosts))
}

// report asks a host that is on.
func (c *cluster) report() api.Keepers {
	for _, h := range c.hosts {
		if p := h.process.Load(); p != nil && !h.cut.Load() {
			return p.Report(c.t.Context())
		}
	}
	return api.Keepers{}
}

// complete returns an error unless the report shows n keepers that lack nothing.
func (c *cluster) complete(n int) error {
	k := c.report()
	if !k.Running || len(k.Keepers) != n || slices.ContainsFunc(k.Keepers, func(k api.Keeper) bool { return k.Lacks != "" }) {
		return fmt.Errorf("the keepers are %+v; want %d that lack nothing", k, n)
	}
	return nil
}

func (c *cluster) awaitComplete(n int) {
	c.t.Helper()
	c.await(func() error { return c.complete(n) })
}

// leader waits for a host that runs the member pool.
func (c *cluster) leader() (leader *host, t *Term) {
	c.t.Helper()
	c.await(func() error {
		for _, leader = range c.hosts {
			if t = leader.term.Load(); t != nil && t.ctx.Err() == nil {
				return nil
			}
		}
		return errors.New("no host runs the member pool")
	})
	return leader, t
}

// followers returns the hosts that do not lead.
func (c *cluster) followers() []*host {
	leader, _ := c.leader()
	return slices.DeleteFunc(slices.Clone(c.hosts), func(h *host) bool { return h == leader })
}

// contents returns the replicated records of the host.
func (h *host) contents() (map[string]string, error) {
	r, all := h.replica(), map[string]string{}
	if r == nil {
		return nil, fmt.Errorf("%s has no replica", h.Name)
	}
	r.awaitApplied()
	return all, eachRecord(r.journal, func(r journal.Record) error {
		all[fmt.Sprint(r.Kind, r.ID)] = string(r.Value)
		return nil
	})
}

// equal returns an error unless all hosts have the same records.
func (c *cluster) equal() error {
	first, err := c.hosts[0].contents()
	for _, h := range c.hosts[1:] {
		other, otherErr := h.contents()
		if err = errors.Join(err, otherErr); !maps.Equal(first, other) {
			err = errors.Join(err, fmt.Errorf("%s has %d records that differ from the %d of k1", h.Name, len(other), len(first)))
		}
	}
	return err
}

// hasFile reports whether a file is on the disk of the host.
func (h *host) hasFile(hash string) bool {
	found, _ := filepath.Glob(filepath.Join(h.dir, "blobs", hash+"-*"))
	return len(found) > 0
}

// sleep waits unless ctx ends.
func sleep(ctx context.Context, d time.Duration) bool { return wake.Wait(ctx, time.After(d)) }

// record returns a record of the master. The value "" removes it.
func record(n uint64, value string) journal.Record {
	r := journal.Record{Kind: 1, ID: entryID(n)}
	if value != "" {
		r.Value = []byte(value)
	}
	return r
}

// write commits records.
func (c *cluster) write(rs ...journal.Record) {
	c.t.Helper()
	_, t := c.leader()
	c.must(t.commit(rs...))
}

// wantRecord checks a record on the leader.
func (c *cluster) wantRecord(n uint64, want string) {
	c.t.Helper()
	_, t := c.leader()
	if got, err := t.Get(1, entryID(n)); string(got) != want {
		c.t.Errorf("record %d is %.20q, %v; want %.20q", n, got, err, want)
	}
}

// syncFile stores a file with the keepers, and returns its hash.
func (c *cluster) syncFile(text string) string {
	c.t.Helper()
	_, t := c.leader()
	hash, _, err := t.Blobs().Put(c.t.Context(), strings.NewReader(text), 1<<20, blob.PutOptions{})
	c.must(errors.Join(err, t.Blobs().Hold(hash), t.Sync(hash), t.commit()))
	return hash
}
