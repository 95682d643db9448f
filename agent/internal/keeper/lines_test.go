package keeper

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/time/rate"
)

// packetBytes is how much of a request passes a line at once.
const packetBytes = 4 << 10

// line carries the requests to one host. They share its rate.
type line struct {
	limiter *rate.Limiter
	bytes   atomic.Int64
}

// lines are the lines of a cluster, by node.
type lines map[string]*line

type linesTransport struct {
	lines lines
	next  http.RoundTripper
}

func (tr linesTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Body != nil {
		req = req.Clone(req.Context())
		req.Body = pacedBody{req.Body, req.Context(), tr.lines[req.URL.Host]}
	}
	return tr.next.RoundTrip(req)
}

type pacedBody struct {
	io.ReadCloser
	ctx  context.Context
	line *line
}

func (b pacedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p[:min(len(p), packetBytes)])
	b.line.bytes.Add(int64(n))

	wait := b.line.limiter.ReserveN(time.Now(), n).Delay()
	if wait > 0 && !sleep(b.ctx, wait) {
		return 0, b.ctx.Err()
	}
	return n, err
}

// start starts a host that sends over the lines, and whose copies may take any time.
func (ls lines) start(h *host) {
	p := h.newProcess()
	p.cfg.Transport = linesTransport{ls, p.cfg.Transport}
	p.cfg.WhilePresent = func(ctx context.Context, _ string) (context.Context, context.CancelFunc) {
		return context.WithCancel(ctx)
	}
	p.cfg.TravelTime = func(string) time.Duration { return 6 * time.Duration(h.delay.Load()) }
	h.c.must(p.Start())
}

// narrow sets the rate of the line to a host, in bytes a second.
func (ls lines) narrow(h *host, bytesPerSecond int) {
	ls[h.Node].limiter.SetLimit(rate.Limit(bytesPerSecond))
}

// withLines is withKeepers with lines that have no limit yet.
func withLines(t *testing.T, test func(t *testing.T, c *cluster, ls lines)) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		ls := lines{}
		for _, h := range c.hosts {
			ls[h.Node] = &line{limiter: rate.NewLimiter(rate.Inf, packetBytes)}
		}
		for _, h := range c.hosts {
			h.kill()
			ls.start(h)
		}

		c.keep(c.hosts...)
		test(t, c, ls)
	})
}

func TestLeaderStaysWhileEntriesFillSlowLine(t *testing.T) {
	t.Parallel()
	rates := map[string]int{"5 Mbit/s": 625_000, "250 kbit/s": 31_000}
	for name, bytesPerSecond := range rates {
		t.Run(name, func(t *testing.T) {
			withLines(t, func(t *testing.T, c *cluster, ls lines) {
				for _, h := range c.hosts {
					ls.narrow(h, bytesPerSecond)
				}
				_, term := c.leader()
				defer time.AfterFunc(5*time.Minute, term.abort).Stop()

				for n := range uint64(2) {
					c.must(term.commit(record(n, strings.Repeat("x", maxEntryBytes))))
				}
				if _, now := c.leader(); now != term {
					t.Errorf("the term is %d, want still %d", now.number, term.number)
				}
			})
		})
	}
}

func TestProbedFollowerGetsNoFloodOfDuplicates(t *testing.T) {
	withLines(t, func(t *testing.T, c *cluster, ls lines) {
		behind := c.followers()[0]
		behind.kill()
		c.write(record(1, strings.Repeat("x", maxEntryBytes)))

		ls.narrow(behind, 500_000)
		ls.start(behind)
		time.Sleep(30 * time.Second)

		c.must(c.equal())
		if got := ls[behind.Node].bytes.Load(); got > 3*maxEntryBytes {
			t.Errorf("the follower got %d bytes for an entry of %d", got, maxEntryBytes)
		}
	})
}

// writeSegments writes entries that fill segments of the tail. They are small, and count as minEntryBytes.
func (c *cluster) writeSegments(n int) {
	leader, _ := c.leader()
	r := leader.replica()
	for range n {
		r.do(func() error {
			r.tail.bytes = segmentBytes - minEntryBytes
			return nil
		})
		c.write(record(1, time.Now().String()))
	}
}

// beginSlowCopy returns a keeper whose copy has begun and takes 10 s, and the replica of the leader.
func (c *cluster) beginSlowCopy(ls lines) (behind *host, leader *replica) {
	behind, _ = c.leaveBehind()
	ls.narrow(behind, 4*partBytes/10)
	ls.start(behind)
	c.await(func() error {
		if behind.copies.Load() == 0 {
			return errors.New("no copy has begun")
		}
		return nil
	})

	h, _ := c.leader()
	return behind, h.replica()
}

// tailSegments returns how many complete segments a replica has in memory.
func tailSegments(r *replica) (n int) {
	r.do(func() error {
		n = len(r.tail.segments)
		return nil
	})
	return n
}

func TestEntriesAfterCopyStayUntilItsReceiverHasThem(t *testing.T) {
	t.Parallel()
	withLines(t, func(t *testing.T, c *cluster, ls lines) {
		behind, leader := c.beginSlowCopy(ls)
		c.writeSegments(3)
		c.awaitComplete(3)
		time.Sleep(time.Second)

		if n := behind.copies.Load(); n != 1 {
			t.Errorf("the keeper got %d copies, want 1", n)
		}
		if n := tailSegments(leader); n != 1 {
			t.Errorf("the leader still has %d segments, want 1", n)
		}
	})
}

func TestCopyHoldsBoundedEntries(t *testing.T) {
	t.Parallel()
	withLines(t, func(t *testing.T, c *cluster, ls lines) {
		_, leader := c.beginSlowCopy(ls)
		c.writeSegments(minHeldBytes/segmentBytes + 1)

		if n := tailSegments(leader); n != 1 {
			t.Errorf("the leader has %d segments, want 1", n)
		}
		if want := "change faster than its connection can keep up"; !strings.Contains(c.logged(), want) {
			t.Errorf("the log lacks %q", want)
		}
		c.awaitComplete(3)
	})
}

func TestLostReceiverOfCopyReleasesEntries(t *testing.T) {
	t.Parallel()
	withLines(t, func(t *testing.T, c *cluster, ls lines) {
		behind, leader := c.beginSlowCopy(ls)
		c.writeSegments(3)
		behind.kill()
		time.Sleep(2 * holdPatience)

		if n := tailSegments(leader); n != 1 {
			t.Errorf("the leader still has %d segments, want 1", n)
		}
	})
}

func TestDistantKeepersElectAndKeepLeader(t *testing.T) {
	withLines(t, func(t *testing.T, c *cluster, _ lines) {
		for _, h := range c.hosts {
			h.delay.Store(int64(1200 * time.Millisecond))
		}
		time.Sleep(time.Minute)
		_, term := c.leader()

		time.Sleep(time.Minute)
		c.must(term.commit(record(1, "one")))
	})
}

// deadlines records the read deadlines of a request.
type deadlines struct {
	http.ResponseWriter
	set []time.Time
}

func (d *deadlines) SetReadDeadline(at time.Time) error {
	d.set = append(d.set, at)
	return nil
}

func TestDeadlineOfMessagesMovesWithEachRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &deadlines{}
		body := &steadyBody{body: strings.NewReader("ab"), control: http.NewResponseController(w), limit: silenceLimit}
		began := time.Now()

		for range 4 { // two bytes, the end, and a read after the end
			body.Read(make([]byte, 1))
			time.Sleep(time.Second)
		}

		want := began.Add(2*time.Second + silenceLimit)
		if len(w.set) != 3 || !w.set[2].Equal(want) {
			t.Errorf("the deadlines are %v; want three, the last at %v", w.set, want)
		}
	})
}
