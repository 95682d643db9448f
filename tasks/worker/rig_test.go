package worker

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
	"github.com/scagent/scagent/test/harness/bounds"
)

// heard is a master that records each message as a line.
type heard struct {
	mu     sync.Mutex
	lines  []string
	output map[wire.Key]string
}

func (h *heard) add(format string, a ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lines = append(h.lines, fmt.Sprintf(format, a...))
}

// take waits until nothing moves, and returns the messages since the last call.
func (h *heard) take() string {
	time.Sleep(2 * startedDelay) // of the bubble
	synctest.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	s := strings.Join(h.lines, ", ")
	h.lines = nil
	return s
}

func (h *heard) Accept(_ *wire.Link, k wire.Key, queued bool) {
	if queued {
		h.add("accept %d queued", k.N)
	} else {
		h.add("accept %d ready", k.N)
	}
}
func (h *heard) Reject(_ *wire.Link, k wire.Key, c tasks.Code, _ string) {
	h.add("reject %d %s", k.N, c)
}
func (h *heard) Started(_ *wire.Link, k wire.Key) { h.add("started %d", k.N) }
func (h *heard) Output(_ *wire.Link, k wire.Key, _ wire.Stream, b []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.output[k] += string(b)
}
func (h *heard) Result(_ *wire.Link, k wire.Key, o *tasks.Outcome) {
	cause := o.Cause.OrZero()
	h.add("%s", strings.TrimSpace(fmt.Sprintf("result %d %s%s %s", k.N, o.Code, cause.NotReusable, cause.NoMemoryLimit)))
}
func (h *heard) GivenBack(_ *wire.Link, ks []wire.Key) {
	ns := []uint32{}
	for _, k := range ks {
		ns = append(ns, k.N)
	}
	h.add("given back %d", ns)
}
func (h *heard) State(_ *wire.Link, ss []wire.AttemptState) {
	for _, s := range ss {
		h.add("state %d %s", s.N, [...]string{"unknown", "queued", "awaiting grant", "running", "finished"}[s.State])
	}
}

// rig is a worker with a few masters that only listen, in a synctest bubble.
type rig struct {
	t     *testing.T
	net   *memnet.Network
	w     *Worker
	hub   *wire.Hub
	mhubs map[string]*wire.Hub
	heard map[string]*heard
}

type runFunc func(context.Context, *execution.Attempt) tasks.Outcome

func (f runFunc) Run(ctx context.Context, a *execution.Attempt) tasks.Outcome { return f(ctx, a) }

const workerHost = "10.0.0.1"

func inRig(t *testing.T, slots int, change func(*Config), test func(t *testing.T, r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, net: memnet.New(), mhubs: map[string]*wire.Hub{}, heard: map[string]*heard{}}
		cfg := DefaultConfig()
		cfg.Name, cfg.Slots, cfg.Logger = "w", slots, bounds.Log(t, io.Discard)
		cfg.Runners = map[tasks.Kind]Runner{tasks.Command: runFunc(func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			<-ctx.Done()
			return tasks.Outcome{Code: tasks.Cancelled, Text: context.Cause(ctx).Error()}
		})}
		if change != nil {
			change(&cfg)
		}
		var err error
		if r.w, err = New(cfg); err != nil {
			t.Fatal(err)
		}
		r.w.Start()
		r.hub = r.newHub("w", workerHost, wire.Config{Worker: r.w, Load: r.w.Load})
		defer func() {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			if err := r.w.Close(ctx); err != nil {
				t.Error(err)
			}
			r.hub.Close()
			for _, h := range r.mhubs {
				h.Close()
			}
		}()
		test(t, r)
	})
}

func (r *rig) newHub(name, ip string, cfg wire.Config) *wire.Hub {
	r.t.Helper()
	host := r.net.Host(ip)
	l, p, err := host.Listen(r.t.Context(), ip+":1")
	if err != nil {
		r.t.Fatal(err)
	}
	p.Close()
	cfg.Self, cfg.Logger = wire.Hello{Node: name, Boot: "1", Cluster: "test", Name: name}, bounds.Log(r.t, io.Discard)
	cfg.Listener = l
	cfg.Dial = func(ctx context.Context, _ string) (net.Conn, error) { return host.Dial(ctx, workerHost+":1") }
	hub, err := wire.NewHub(cfg)
	if err != nil {
		r.t.Fatal(err)
	}
	hub.Start()
	return hub
}

// link returns the link from the named master. It makes one if there is none.
func (r *rig) link(master string) (*wire.Link, *heard) {
	r.t.Helper()
	if r.mhubs[master] == nil {
		h := &heard{output: map[wire.Key]string{}}
		r.heard[master] = h
		r.mhubs[master] = r.newHub(master, fmt.Sprintf("10.0.1.%d", len(r.mhubs)+1), wire.Config{Master: h})
	}
	l, err := r.mhubs[master].Connect(r.t.Context(), "w")
	if err != nil {
		r.t.Fatal(err)
	}
	return l, r.heard[master]
}

// key is the n-th attempt of a master's only task.
func key(master string, n uint32) wire.Key { return wire.Key{Task: tasks.ID{master[0]}, N: n} }

func offer(l *wire.Link, master string, n uint32, change ...func(*wire.Offer)) {
	o := &wire.Offer{Key: key(master, n), Slots: 1, Spec: wire.AppendTask(nil, &tasks.Task{Kind: tasks.Command, Argv: []string{"x"}})}
	for _, f := range change {
		f(o)
	}
	l.SendOffer(o)
}

func atMostOnce(o *wire.Offer) { o.AtMostOnce = true }

func expect(t *testing.T, h *heard, want string) {
	t.Helper()
	if got := h.take(); got != want {
		t.Errorf("the master heard %q, want %q", got, want)
	}
}
