package bus

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/bus/message"
)

// An event that arrives by gossip while the answer to a pull is under way is delivered once.
func TestGossipDuringPullIsDeliveredOnce(t *testing.T) {
	bubble(t, func(t *testing.T, w *network, a, b *node) {
		once := false
		w.set(func() {
			w.trouble = func(r *http.Request, answered bool) error {
				if answered && !once && strings.HasSuffix(r.URL.Path, "/log") {
					once = true
					a.SendAll(t.Context(), "y", message.Data{})
					time.Sleep(200 * time.Millisecond) // the answer is under way; y's head is faster
				}
				return nil
			}
		})
		a.SendAll(t.Context(), "x", message.Data{})
		time.Sleep(time.Minute)
		if got := names(b.events()); got != "x y " {
			t.Errorf("b got %q, want x and y, each once", got)
		}
	})
}

// docs/reference/events.md: "an event to some members arrives after all earlier events of its sender
// to all members".
func TestDirectEventWaitsForEventsAfterPull(t *testing.T) {
	bubble(t, func(t *testing.T, w *network, a, b *node) {
		a.SendAll(t.Context(), "x", message.Data{})
		once := false
		w.set(func() {
			w.trouble = func(r *http.Request, answered bool) error {
				if answered && !once && strings.HasSuffix(r.URL.Path, "/log") {
					once = true
					a.SendAll(t.Context(), "large", message.Encoded(message.JSON, []byte(`"`+strings.Repeat("x", InlineBytes)+`"`)))
					go a.SendTo(context.Background(), []Peer{{ID: "b"}}, "one", message.Data{})
					time.Sleep(200 * time.Millisecond)
				}
				return nil
			}
		})
		time.Sleep(time.Minute)
		if got := names(b.events()); got != "x large one " {
			t.Errorf("b got %q, want x, large, one", got)
		}
	})
}

// docs/reference/events.md: "Partitioned members receive it after the partition heals". Known then begins
// at 0 again, because it is made from Member.Since.
func TestEventsArriveAfterPartitionHeals(t *testing.T) {
	bubble(t, func(t *testing.T, w *network, a, b *node) {
		a.SendAll(t.Context(), "x", message.Data{})
		time.Sleep(time.Minute)
		w.set(func() { w.deaf = true })
		a.SendAll(t.Context(), "y", message.Data{})
		time.Sleep(time.Minute)
		back := time.Now()
		w.set(func() {
			w.peer = func(p Peer, ok bool) (Peer, bool) {
				p.Known = time.Since(back)
				return p, ok
			}
		})
		w.set(func() { w.deaf = false })
		a.Greet("b")
		time.Sleep(time.Minute)
		if got := names(b.events()); got != "x y " {
			t.Errorf("b got %q, missed %d, want x and y", got, b.Stats().Missed)
		}
	})
}

// docs/reference/events.md: "A node sends at most 32 MiB a second, counted once for each receiver".
func TestEventToAllCostsItsSizeForEachNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestBus(t, "a")
		n.cfg.Count = func() int { return 999 }
		data := message.Encoded(message.JSON, []byte(`"`+strings.Repeat("x", 1<<20-2)+`"`))
		began := time.Now()
		for range 20 {
			if err := n.SendAll(t.Context(), "x", data); err != nil {
				t.Fatal(err)
			}
		}
		want := time.Duration(20*1000<<20-sendBurst) / sendRate * time.Second
		if d := time.Since(began); d < want-time.Minute {
			t.Errorf("20 events of 1 MiB to 1000 nodes took %v, want %v", d, want)
		}
	})
}

// The sender repeats the head for half a minute, and whenever a member joins or returns.
func TestHeadsAreRepeatedWhileManyNodesJoin(t *testing.T) {
	bubble(t, func(t *testing.T, w *network, a, b *node) {
		w.set(func() { w.deaf = true })
		a.SendAll(t.Context(), "x", message.Data{})
		time.Sleep(100 * time.Millisecond)
		w.set(func() { w.deaf = false })
		for range 120 {
			a.Greet("b")
			time.Sleep(500 * time.Millisecond)
		}
		if got := names(b.events()); got != "x " {
			t.Errorf("after a minute b got %q, want x", got)
		}
	})
}

// docs/reference/events.md: "A node delivers the event once, even if the sender has to repeat it".
func TestLateRepetitionIsDeliveredOnce(t *testing.T) {
	bubble(t, func(t *testing.T, w *network, a, b *node) {
		var mu sync.Mutex
		lost := false
		w.set(func() {
			w.trouble = func(r *http.Request, answered bool) error {
				mu.Lock()
				first := answered && !lost
				lost = lost || first
				mu.Unlock()
				if first {
					time.Sleep(5 * time.Second) // until the sender notices that the connection is gone
					return io.ErrUnexpectedEOF
				}
				return nil
			}
		})
		go a.SendTo(context.Background(), []Peer{{ID: "b"}}, "x", message.Data{})
		synctest.Wait()
		for range 5000 { // within 5 s
			a.SendTo(context.Background(), []Peer{{ID: "b"}}, "y", message.Data{})
		}
		time.Sleep(time.Minute)
		n := 0
		for _, e := range b.events() {
			if e.Name == "x" {
				n++
			}
		}
		if n != 1 {
			t.Errorf("b got x %d times, want once", n)
		}
	})
}

func TestForgedLamportTimeDoesNotStopClock(t *testing.T) {
	bubble(t, func(t *testing.T, w *network, a, b *node) {
		h := head{boot: "1", last: 1, lamport: math.MaxUint64, quiet: time.Hour}
		b.Hear("a", h.append(nil, time.Now()))
		before := b.lamport.Load()
		b.SendAll(t.Context(), "x", message.Data{})
		if got := b.events(); got[0].Lamport <= before {
			t.Errorf("Lamport time goes from %d to %d", before, got[0].Lamport)
		}
	})
}

// docs/reference/events.md: "After a reply, it is also larger than that of every event that the replying node had".
func TestReplyAdvancesLamportTime(t *testing.T) {
	for what, answer := range map[string]func(context.Context, Event) (message.Data, error){
		"a reply":   func(context.Context, Event) (message.Data, error) { return message.Data{}, nil },
		"an error":  func(context.Context, Event) (message.Data, error) { return message.Data{}, io.ErrUnexpectedEOF },
		"no answer": nil,
	} {
		bubble(t, func(t *testing.T, w *network, a, b *node) {
			w.set(func() { w.deaf = true })
			b.answer = answer
			for range 10 {
				b.SendAll(t.Context(), "published", message.Data{})
			}
			replies, err := a.Request(t.Context(), []Peer{{ID: "b"}}, "what", message.Data{})
			if err != nil {
				t.Fatal(err)
			}
			<-replies
			a.SendAll(t.Context(), "newer", message.Data{})
			published, newer := b.events()[9], a.events()[0]
			if published.Lamport >= newer.Lamport {
				t.Errorf("after %s, an event at %d follows one at %d", what, newer.Lamport, published.Lamport)
			}
		})
	}
}

// heap returns the bytes in use. They may include garbage of earlier tests.
func heap() int64 {
	var s runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&s)
	return int64(s.HeapAlloc)
}

// The answers to pulls share the data of the log: in a large pool, 1000 nodes pull within a second.
func TestConcurrentPullsShareData(t *testing.T) {
	n := newTestBus(t, "a")
	n.SendAll(t.Context(), "x", message.Encoded(message.JSON, []byte(`"`+strings.Repeat("x", 1<<20-2)+`"`)))
	before := heap()
	const many = 200
	release := make(chan struct{})
	var in, wg sync.WaitGroup
	in.Add(many)
	for range many {
		wg.Go(func() {
			s := &slowWriter{wait: sync.OnceFunc(func() { in.Done(); <-release })}
			n.handler.ServeHTTP(s, httptest.NewRequest("GET", Path+"log?boot=1&from=1", nil))
		})
	}
	in.Wait()
	after := heap()
	close(release)
	wg.Wait()
	if mb := (after - before) >> 20; mb > 50 {
		t.Errorf("%d nodes that pull one event of 1 MiB need %d MiB, want at most 50", many, mb)
	}
}

// slowWriter is a connection that blocks until wait returns.
type slowWriter struct{ wait func() }

func (s *slowWriter) Header() http.Header         { return http.Header{} }
func (s *slowWriter) WriteHeader(int)             {}
func (s *slowWriter) Write(b []byte) (int, error) { s.wait(); return len(b), nil }

// A small event that is kept does not keep the whole answer to a pull in memory.
func TestSmallEventDoesNotRetainAnswer(t *testing.T) {
	n := newTestBus(t, "b")
	var kept []Event
	n.cfg.Deliver = func(e Event) {
		if e.Name == "small" { // as a subscription with a pattern does: up to 1000 events and 4 MiB
			kept = append(kept, e)
		}
	}
	s := &stream{peer: Peer{ID: "a", Boot: "1"}, next: 1}
	n.streams["a"] = s
	before := heap()
	for i := range uint64(100) {
		body := binary.AppendUvarint(binary.AppendUvarint(nil, 2*i+1), 2*i+2)
		large := item{seq: 2*i + 1, name: "large", data: message.Encoded(message.Msgpack, make([]byte, 900<<10))}
		small := item{seq: 2*i + 2, name: "small", data: message.Encoded(message.JSON, []byte("1"))}
		for _, it := range []item{large, small} {
			body = append(it.appendHead(body, time.Now()), message.BytesOf(it.data)...)
		}
		if err := n.deliverAnswer(s, s.next, s.head, body); err != nil {
			t.Fatal(err)
		}
	}
	if mb := (heap() - before) >> 20; mb > 10 {
		t.Errorf("%d events of 1 byte keep %d MiB", len(kept), mb)
	}
	runtime.KeepAlive(kept)
}

// The sender was considered dead here for a while, but has not noticed it.
func TestPullResumesWhenSenderReturns(t *testing.T) {
	bubble(t, func(t *testing.T, w *network, a, b *node) {
		a.SendAll(t.Context(), "x", message.Data{})
		time.Sleep(time.Minute)
		var cut atomic.Bool
		cut.Store(true)
		dead, died := context.WithCancel(context.Background())
		w.set(func() { w.gone = dead })
		w.set(func() {
			w.trouble = func(*http.Request, bool) error {
				if cut.Load() {
					return fmt.Errorf("no route")
				}
				return nil
			}
		})
		a.SendAll(t.Context(), "large", message.Encoded(message.JSON, []byte(`"`+strings.Repeat("x", InlineBytes)+`"`)))
		time.Sleep(40 * time.Second)
		died() // b considers a dead
		time.Sleep(time.Second)
		w.set(func() { w.gone = nil })
		cut.Store(false) // a is back, and says so: agent.onEvent calls
		b.Greet("a")
		time.Sleep(5 * time.Minute)
		if got := names(b.events()); got != "x large " {
			t.Errorf("b got %q, want x and large", got)
		}
	})
}

func TestDirectEventWaitsForGossipAboutSender(t *testing.T) {
	bubble(t, func(t *testing.T, w *network, a, b *node) {
		came := time.Now().Add(time.Second)
		w.set(func() {
			w.peer = func(p Peer, ok bool) (Peer, bool) { return p, ok && (p.ID != "a" || time.Now().After(came)) }
		})
		a.SendAll(t.Context(), "x", message.Data{})
		results, _ := a.SendTo(t.Context(), []Peer{{ID: "b"}}, "one", message.Data{})
		if results[0].Err != nil {
			t.Errorf("a node that has just joined cannot send: %v", results[0].Err)
		}
	})
}

// A new node receives a head directly, also while there are always new events.
func TestNewcomersGetHeadsDirectly(t *testing.T) {
	n := 100
	peers := func() (ps []Peer) {
		for i := range n {
			ps = append(ps, Peer{ID: fmt.Sprint(i)})
		}
		return ps
	}
	pending := inOrder(peers(), nil)
	n = 101
	for range 1000 { // an event every 50 ms for 50 s
		for _, p := range pending[:headPackets] {
			if p.ID == "100" {
				return
			}
		}
		pending = inOrder(peers(), pending[headPackets:])
	}
	t.Error("a node that joined during the first round never receives a head")
}

// A web page can make a browser in the LAN send simple requests. (The routes of the API require
// application/json, which a page cannot send to another site without permission.)
func TestWebPageCannotSendEvents(t *testing.T) {
	n := newTestBus(t, "b")
	var got []Event
	n.cfg.Deliver = func(e Event) { got = append(got, e) }
	e := direct{from: "no such node", boot: "?", number: 1, patience: time.Second, item: item{name: "build.done"}}
	r := httptest.NewRequest("POST", Path+"event", strings.NewReader(string(e.encode(time.Now()))))
	r.Header.Set("Content-Type", "text/plain")
	r.Header.Set("Origin", "http://evil.example")
	r.Header.Set("Sec-Fetch-Site", "cross-site")
	w := httptest.NewRecorder()
	n.handler.ServeHTTP(w, r)
	if w.Code == http.StatusOK || len(got) > 0 {
		t.Errorf("status %d, delivered %+v; want neither for a node outside the pool", w.Code, got)
	}
}

// Inline events are delivered also after forged ones.
func TestForgedEventsDoNotBlockInlineEvents(t *testing.T) {
	bubble(t, func(t *testing.T, w *network, a, b *node) {
		a.SendAll(t.Context(), "x", message.Data{})
		time.Sleep(time.Minute)
		for i := range uint64(64) {
			h := head{boot: "1", last: 1000 + i, quiet: time.Hour, items: []item{{seq: 1000 + i, name: "forged"}}}
			b.Hear("a", h.append(nil, time.Now()))
		}
		time.Sleep(time.Minute)
		before := b.Stats().Pulls
		for range 20 {
			a.SendAll(t.Context(), "y", message.Data{})
			time.Sleep(time.Second)
		}
		if p := b.Stats().Pulls - before; p > 2 {
			t.Errorf("b pulled %d times for events that 20 heads included, want at most 2", p)
		}
	})
}

// Events from before a restart of the sender arrive before those after it, or not at all.
func TestAnswerFromBeforeRestartIsDropped(t *testing.T) {
	bubble(t, func(t *testing.T, w *network, a, b *node) {
		a.SendAll(t.Context(), "x", message.Data{})
		time.Sleep(time.Minute)
		var mu sync.Mutex
		boot := "1"
		w.set(func() {
			w.peer = func(p Peer, ok bool) (Peer, bool) {
				mu.Lock()
				defer mu.Unlock()
				if p.ID == "a" {
					p.Boot = boot
				}
				return p, ok
			}
		})
		w.set(func() {
			w.trouble = func(r *http.Request, answered bool) error {
				mu.Lock()
				first := answered && boot == "1"
				if first {
					boot = "2"
				}
				mu.Unlock()
				if first { // a restarts while the answer is under way
					h := head{boot: "2", last: 1, quiet: time.Hour, items: []item{{seq: 1, at: time.Now(), name: "new"}}}
					b.Hear("a", h.append(nil, time.Now()))
				}
				return nil
			}
		})
		a.SendAll(t.Context(), "old", message.Encoded(message.JSON, []byte(`"`+strings.Repeat("x", InlineBytes)+`"`)))
		time.Sleep(time.Second)
		if got := names(b.events()); got != "x new " && got != "x old new " {
			t.Errorf("b got %q", got)
		}
	})
}
