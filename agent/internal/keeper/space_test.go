package keeper

import (
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/journal"
)

// intercept lets f see the requests to the host before its Keeper does.
func (h *host) intercept(f func(req *http.Request, serve func())) {
	h.kill()
	p := h.newProcess()
	inner := p.handler
	p.handler = http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		f(req, func() { inner.ServeHTTP(w, req) })
	})
	h.c.must(p.Start())
}

func TestLeaderWithFullDiskHandsOverToRoomiestKeeper(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		full, _ := c.leader()
		others := c.followers()
		others[0].free.Store(1 << 30)
		full.free.Store(1000)
		time.Sleep(3 * time.Second)
		if next, _ := c.leader(); next != others[1] {
			t.Errorf("%s leads; want %s", next.Name, others[1].Name)
		}
		c.write(record(1, "goes on"))
	})
}

// hostCache is a cache with one unused entry on the disk of a host.
type hostCache struct {
	h     *host
	bytes atomic.Int64
}

func (c *hostCache) Entries() []budget.Entry { return []budget.Entry{{Bytes: c.bytes.Load()}} }
func (c *hostCache) UnusedBytes() int64      { return c.bytes.Load() }

func (c *hostCache) Remove(string) int64 {
	c.h.free.Add(c.bytes.Load())
	return c.bytes.Swap(0)
}

func TestCachesGiveWayToTheLeader(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		full, _ := c.leader()
		cache := &hostCache{h: full}
		cache.bytes.Store(1 << 30)
		full.process.Load().cfg.Caches.Add(cache)

		full.free.Store(1000)
		time.Sleep(3 * time.Second)
		if next, _ := c.leader(); next != full || cache.UnusedBytes() > 0 {
			t.Errorf("%s leads, and the cache has %d bytes; want %s and none", next.Name, cache.UnusedBytes(), full.Name)
		}
	})
}

func TestLeaderHandsOverAfterFileHasNotFit(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		small, _ := c.leader()
		small.free.Store(2 * minFreeBytes)
		small.replica().noteFailedWrite(3 * minFreeBytes)
		time.Sleep(3 * time.Second)
		if next, _ := c.leader(); next == small {
			t.Errorf("%s still leads", small.Name)
		}
	})
}

func TestLeaderOverItsQuotaHandsOver(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		limited, _ := c.leader()
		limited.replica().noteFailedWrite(1000)
		time.Sleep(3 * time.Second)
		if next, _ := c.leader(); next == limited {
			t.Errorf("%s still leads", limited.Name)
		}
	})
}

func TestLeaderStaysIfAllDisksAreFull(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		_, before := c.leader()
		for _, h := range c.hosts {
			h.free.Store(1000)
		}
		time.Sleep(20 * time.Second)
		if _, after := c.leader(); after != before {
			t.Error("the leader has changed")
		}

		c.leaderHost().kill()
		c.write(record(1, "a full keeper is better than none"))
	})
}

// leaderHost returns the host that leads.
func (c *cluster) leaderHost() *host {
	h, _ := c.leader()
	return h
}

func TestKeeperWithFullDiskIsNotElected(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		full := c.followers()[0]
		full.free.Store(1000)
		for range 10 {
			leader := c.leaderHost()
			leader.kill()
			c.leader()
			leader.start()
			time.Sleep(2 * time.Second)
		}
		if strings.Contains(c.logged(), full.Name+" [INFO] keeper: this host is now the leader") {
			t.Errorf("%s was elected with a full disk", full.Name)
		}
	})
}

func TestOnlyMajorityWithoutRoomPermitsRemoval(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		_, term := c.leader()
		others := c.followers()
		shortage := func() journal.Shortage {
			time.Sleep(5 * time.Second)
			return term.Shortage(nil, 500)
		}

		others[0].free.Store(1000)
		if s := shortage(); !s.Exempt {
			t.Errorf("with one full disk, Shortage = %+v; want Exempt", s)
		}
		others[1].free.Store(2000)
		if s := shortage(); s.Exempt || s.Bytes != minFreeBytes+500-2000 {
			t.Errorf("with two full disks, Shortage = %+v; want what the larger of them lacks", s)
		}
		others[1].kill()
		if s := shortage(); !s.Exempt {
			t.Errorf("with one full disk and one keeper away, Shortage = %+v; want Exempt", s)
		}
	})
}

func TestKeeperFetchesFileOnlyWhenItFits(t *testing.T) {
	t.Parallel()
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		var requests atomic.Int64
		for _, h := range c.hosts {
			h.intercept(func(req *http.Request, serve func()) {
				if req.Method == http.MethodGet {
					requests.Add(1)
				}
				serve()
			})
		}
		c.keep(c.hosts...)
		small := c.followers()[0]
		small.free.Store(logReserveBytes + 100)

		large := c.syncFile(strings.Repeat("x", 1000))
		time.Sleep(time.Minute)
		if n := requests.Load(); small.hasFile(large) || n > 10 {
			t.Errorf("after %d requests %s has the file: %t; want few requests and no file", n, small.Name, small.hasFile(large))
		}
		if n := strings.Count(c.logged(), "the file needs 1000 bytes, but only 100 are available"); n != 1 {
			t.Errorf("%d lines of the log say why; want 1", n)
		}
		fits := c.syncFile("short")
		time.Sleep(time.Second)
		if !small.hasFile(fits) {
			t.Error("a file that fits was not fetched")
		}

		small.free.Store(1 << 30)
		time.Sleep(2 * time.Second)
		if !small.hasFile(large) {
			t.Error("the file was not fetched when there was room")
		}
	})
}

func TestKeeperThatWaitsForItsDiskHoldsNoRequests(t *testing.T) {
	t.Parallel()
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		var open atomic.Int64
		c.hosts[2].intercept(func(_ *http.Request, serve func()) {
			open.Add(1)
			defer open.Add(-1)
			serve()
		})
		c.keep(c.hosts...)

		r := c.hosts[2].replica()
		r.post(func() { <-r.ctx.Done() })
		time.Sleep(150 * time.Second)
		if n := open.Load(); n > 2 {
			t.Errorf("%d requests are open; want at most 2", n)
		}
	})
}

func TestReadWaitsOnlyForItsOwnRecord(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.keep(c.hosts...)
		c.write(record(1, "old"))
		_, term := c.leader()
		written := make(chan struct{})
		term.mu.Lock()
		term.unwritten = append(term.unwritten, unwritten{[]journal.Record{record(2, "")}, written})
		term.mu.Unlock()

		c.wantRecord(1, "old")
		began := time.Now()
		time.AfterFunc(time.Second, func() { close(written) })
		if _, err := term.Get(1, entryID(2)); !errors.Is(err, journal.ErrNone) || time.Since(began) < time.Second {
			t.Errorf("Get of the unwritten record = %v after %v; want it to wait", err, time.Since(began))
		}
	})
}

func TestKeeperWith32BitsBoundsRetentionOfAll(t *testing.T) {
	term := &Term{}
	v := &view{statuses: map[string]status{"old": {}, "small": {MaxRecordBytes: 1000}, "large": {MaxRecordBytes: 1 << 40}}}
	for node := range v.statuses {
		v.Members = append(v.Members, member{Host: Host{Node: node}})
	}
	term.noteSpace(v)
	if got := term.MaxRetainedBytes(); got != 1000 {
		t.Errorf("MaxRetainedBytes = %d; want 1000", got)
	}
}
