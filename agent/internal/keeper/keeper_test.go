package keeper

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/journal"
)

func wantError(t *testing.T, err error, words ...string) {
	t.Helper()
	for _, w := range words {
		if err == nil || !strings.Contains(err.Error(), w) {
			t.Errorf("the error is %v; want one with %q", err, w)
		}
	}
}

// startAll starts the hosts that are off, and waits until all have the same records.
func (c *cluster) startAll() {
	c.t.Helper()
	for _, h := range c.hosts {
		h.mend()
	}
	c.awaitComplete(len(c.hosts))
	c.await(c.equal)
}

func TestKeepersContinueAfterAllWereOff(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		hash := c.syncFile("input")
		c.write(record(1, "one"))
		_, before := c.leader()
		for _, h := range c.hosts {
			h.kill()
		}
		time.Sleep(time.Hour)
		c.startAll()
		c.wantRecord(1, "one")
		if _, after := c.leader(); !after.Blobs().Has(hash) || after.Node() != before.Node() || after.Settings().Boot <= before.Settings().Boot {
			t.Errorf("has the file: %v; the member pool is %s/%s, and was %s/%s", after.Blobs().Has(hash), after.Node(), after.Boot(), before.Node(), before.Boot())
		}
	})
}

// leaveBehind returns a keeper that is off and needs a copy of several parts, which removes and replaces records.
func (c *cluster) leaveBehind() (behind *host, hash string) {
	c.write(record(0, "zero"), record(1, "old"), record(2, "removed"))
	c.await(c.equal)
	behind = c.followers()[0]
	behind.kill()
	c.write(record(0, ""), record(1, "new"), record(2, ""))
	for n := range uint64(4) {
		c.write(record(10+n, strings.Repeat("x", partBytes)))
	}
	hash = c.syncFile("input")
	for _, h := range c.hosts {
		h.compact()
	}
	behind.copies.Store(0)
	return behind, hash
}

func TestKeeperFarBehindGetsCopy(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		behind, hash := c.leaveBehind()
		c.startAll()
		if behind.copies.Load() != 1 || !behind.hasFile(hash) {
			t.Errorf("it got %d copies, and has the file: %v; want 1 and true", behind.copies.Load(), behind.hasFile(hash))
		}
	})
}

func TestInterruptedCopyIsRepeatedAndNotRecovered(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		behind, _ := c.leaveBehind()
		behind.copyBytes.Store(3 * partBytes / 2)
		behind.start()
		time.Sleep(time.Second)
		if n := behind.copies.Load(); n < 2 || c.complete(3) == nil {
			t.Fatalf("after %d broken copies the keepers are %+v", n, c.report())
		}
		for _, h := range c.hosts {
			h.kill()
		}
		behind.start()
		wantError(t, behind.process.Load().Recover(t.Context()), "only some of the jobs")
		c.startAll()
		c.wantRecord(1, "new")
	})
}

func TestLogInMemoryIsBounded(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.keep(c.hosts...)
		for range maxTailBytes/maxEntryBytes + 1 {
			c.write(record(1, strings.Repeat("x", maxEntryBytes)))
		}
		if first, _ := c.hosts[0].replica().FirstIndex(); first < 10 {
			t.Errorf("the log begins at %d; want the older half dropped", first)
		}
	})
}

func TestRestoredKeeperRejoinsUnderNewID(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		h := c.followers()[0]
		id := h.replica().ID
		c.restoreOlderCopy(h)
		if got := h.replica().ID; got == id || !strings.Contains(c.logged(), "restored from a backup") {
			t.Errorf("its id is %d, and was %d; want a new one, and a line about the backup", got, id)
		}
	})
}

func TestFullDisksRefuseOnlyTry(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		_, term := c.leader()
		try := func(n uint64) error {
			time.Sleep(2 * reconcileInterval)
			result := make(chan error, 1)
			term.Try(func(err error) { result <- err }, record(n, "tried"))
			return <-result
		}
		c.hosts[1].free.Store(1000)
		c.must(try(1))
		wantError(t, c.complete(3), "disk space: only 1000 bytes are free")
		c.hosts[2].free.Store(1000)
		if err := try(2); !errors.Is(err, journal.ErrFull) {
			t.Errorf("Try with two full disks = %v; want ErrFull", err)
		}
		c.wantRecord(2, "")
		c.write(record(3, "a result"))
		c.hosts[2].free.Store(1 << 40)
		c.must(try(4))
	})
}

func TestSetRefusesHostWithFullDisk(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.hosts[2].free.Store(5 << 20)
		wantError(t, c.set(c.hosts...), "k3 can't become a keeper: it has 5 MiB of free disk space")
		if k := c.report(); len(k.Keepers) > 0 {
			t.Errorf("the keepers are %+v; want none", k)
		}
	})
}

func TestNewerEntryStopsKeeperAndLosesNothing(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		c.write(record(1, "one"))
		c.await(c.equal)
		leader, term := c.leader()
		h := c.followers()[0]
		r := h.replica()
		last, _ := r.LastIndex()
		// Only this keeper gets the entry, as if the others could read it.
		h.cut.Store(true)
		m := &raftpb.Message{
			Type: new(raftpb.MsgApp), From: new(leader.replica().ID), To: new(r.ID),
			Term: new(term.number), LogTerm: new(term.number), Index: new(last), Commit: new(last + 1),
			Entries: []*raftpb.Entry{{Term: new(term.number), Index: new(last + 1), Data: []byte{format + 1, 1, 2, 3}}},
		}
		r.post(func() { r.step(leader.Node, m) })
		for _, when := range []string{"at first", "after a restart"} {
			time.Sleep(time.Second)
			h.cut.Store(false)
			time.Sleep(5 * time.Second)
			wantError(t, c.complete(3), "newer scagent, so this host needs an upgrade")
			entries, err := h.replica().storedEntries()
			if value, _ := h.replica().journal.Get(1, entryID(1)); string(value) != "one" || len(entries) != 1 || h.replica().ID != r.ID {
				t.Errorf("%s it has the record %q and %d entries, %v; want its replica unchanged", when, value, len(entries), err)
			}
			h.kill()
			h.start()
		}
		c.write(record(2, "the others go on"))
	})
}

func TestOldMajorityYieldsToRecoveredKeeper(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		c.write(record(1, "before"))
		c.await(c.equal)
		survivor := c.hosts[2]
		c.hosts[0].kill()
		c.hosts[1].kill()
		time.Sleep(5 * time.Second)
		c.must(survivor.process.Load().Recover(t.Context()))
		c.write(record(2, "after"))
		_, recovered := c.leader()

		survivor.cut.Store(true)
		c.hosts[0].start()
		c.hosts[1].start()
		time.Sleep(20 * time.Second)
		if h, old := c.leader(); h == survivor || old.Settings().Boot >= recovered.Settings().Boot {
			t.Errorf("%s leads with the boot %s; want the old majority with one below %s", h.Name, old.Boot(), recovered.Boot())
		}
		survivor.cut.Store(false)
		time.Sleep(10 * time.Second)
		if c.hosts[0].replica() != nil || c.hosts[1].replica() != nil {
			t.Error("the old keepers still have their replicas")
		}
		c.keep(c.hosts...)
		c.await(c.equal)
		c.wantRecord(1, "before")
		c.wantRecord(2, "after")
	})
}

func TestLaterOfTwoRecoveredKeepersStays(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		c.write(record(1, "one"))
		c.await(c.equal)
		for _, h := range c.hosts {
			h.cut.Store(true)
		}
		time.Sleep(5 * time.Second)
		for _, h := range c.hosts[:2] {
			c.must(h.process.Load().Recover(t.Context()))
			time.Sleep(time.Second)
		}
		for _, h := range c.hosts {
			h.mend()
		}
		time.Sleep(20 * time.Second)
		if h, _ := c.leader(); h != c.hosts[1] || c.hosts[0].replica() != nil {
			t.Errorf("the keepers are %+v; want only k2", c.report())
		}
		c.wantRecord(1, "one")
	})
}

func TestStartingOrStoppingKeeperKeepsReplica(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		h := c.followers()[0]
		id := h.replica().ID
		h.process.Load().Close() // it still answers
		time.Sleep(5 * time.Second)
		p := h.newProcess()
		time.Sleep(5 * time.Second)
		c.must(p.Start())
		c.awaitComplete(3)
		if got := h.replica().ID; got != id {
			t.Errorf("its id is %d; want still %d", got, id)
		}
	})
}

func TestFileStaysUntilKeeperLearnsOfCommit(t *testing.T) {
	t.Parallel()
	withKeepers(t, func(t *testing.T, c *cluster) {
		_, term := c.leader()
		h := c.followers()[0]
		hash, _, err := term.Blobs().Put(t.Context(), strings.NewReader("input"), 100, blob.PutOptions{})
		c.must(errors.Join(err, term.store(t.Context(), member{h.replica().ID, h.Host}, hash)))
		for _, other := range c.hosts {
			other.kill()
		}
		h.start()
		time.Sleep(blob.Grace + time.Minute)
		if !h.hasFile(hash) {
			t.Error("without a leader it has removed a file that an entry may list")
		}
		c.startAll()
		time.Sleep(spareTime + time.Second)
		if h.term.Load() == nil && h.hasFile(hash) { // the master of this test holds all files
			t.Error("it still has a file that no entry lists")
		}
	})
}

func TestDeposedLeaderKeepsFileOfFailedWrite(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		lead, closed := c.lead, make(chan struct{})
		defer close(closed)
		c.lead = func(ctx context.Context, h *host, t *Term) error {
			defer func() { <-closed }() // the master drops the file before it has ended
			return lead(ctx, h, t)
		}
		c.keep(c.hosts...)
		hash := c.syncFile("input")
		h, term := c.leader()
		h.cut.Store(true)
		if err := term.commit(record(1, hash)); !errors.Is(err, ErrDeposed) {
			t.Fatalf("a write without a majority = %v; want ErrDeposed", err)
		}
		term.Blobs().Release(hash)
		term.Blobs().Withdraw(hash)
		if !term.Blobs().Has(hash) {
			t.Error("the file is gone, although the next leader may have the write")
		}
	})
}

func TestRoutesOfReplicaNeedProof(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		hash, h := c.syncFile("input"), c.hosts[0]
		for _, route := range []string{"POST messages", "POST copy", "POST files/" + hash, "GET files/" + hash} {
			method, path, _ := strings.Cut(route, " ")
			w := httptest.NewRecorder()
			if h.process.Load().handler.ServeHTTP(w, httptest.NewRequest(method, Path+path, nil)); w.Code != http.StatusForbidden {
				t.Errorf("%s = %d; want 403", route, w.Code)
			}
		}
		key, _ := json.Marshal(h.replica().Key)
		if status, _ := json.Marshal(h.process.Load().status()); strings.Contains(string(status), string(key)) {
			t.Errorf("the status has the key: %s", status)
		}
	})
}

func TestDeadKeeperIsReplacedWithRecordsAndFiles(t *testing.T) {
	inCluster(t, 4, func(t *testing.T, c *cluster) {
		c.keep(c.hosts[:3]...)
		hash := c.syncFile("input")
		c.write(record(1, "one"))
		c.hosts[0].kill()
		c.leader()
		c.keep(c.hosts[1:]...)
		if !c.hosts[3].hasFile(hash) {
			t.Error("the new keeper lacks the file, and the report says that it lacks nothing")
		}
		c.hosts[1].kill() // the new keeper is needed for the majority
		c.write(record(2, "two"))
		c.wantRecord(1, "one")
		c.hosts[0].start()
		c.hosts[1].start()
		c.await(func() error {
			if c.hosts[0].replica() != nil {
				return errors.New("the former keeper still has its replica")
			}
			return nil
		})
	})
}

func TestSyncWaitsForMajority(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		_, term := c.leader()
		for _, h := range c.followers() {
			h.kill()
		}
		hash, _, err := term.Blobs().Put(t.Context(), strings.NewReader("input"), 100, blob.PutOptions{})
		c.must(err)
		if err := term.Sync(hash); !errors.Is(err, ErrDeposed) { // so the submitter tries the next leader
			t.Errorf("Sync without a majority = %v, want ErrDeposed", err)
		}
	})
}

func TestReportSaysWhyPoolDoesNotStart(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		lead, began := c.lead, time.Now()
		c.lead = func(ctx context.Context, h *host, t *Term) error {
			if time.Since(began) < 5*time.Second {
				return errors.New("no port is free")
			}
			return lead(ctx, h, t)
		}
		c.must(c.set(c.hosts...))
		time.Sleep(time.Second)
		if k := c.report(); k.Running || k.Problem != "the member pool can't start on k1: no port is free" {
			t.Errorf("the keepers are %+v", k)
		}
		if c.awaitComplete(1); c.report().Problem != "" {
			t.Errorf("after the start the keepers are %+v", c.report())
		}
	})
}

func TestSetWaitsForHostThatHasJustJoined(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		h := c.hosts[2]
		h.kill()
		h.suspect.Store(true)
		wantError(t, c.set(c.hosts...), "k3 can't become a keeper")
		time.AfterFunc(time.Second, func() {
			h.start()
			h.suspect.Store(false)
		})
		c.keep(c.hosts...)
	})
}

func TestSetWaitsForBusyHost(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		h := c.hosts[2]
		h.cut.Store(true)
		wantError(t, c.set(c.hosts...), "k3 can't become a keeper: it didn't respond in time")

		time.AfterFunc(2*statusTimeout+time.Second, func() { h.cut.Store(false) })
		c.keep(c.hosts...)
	})
}

func TestFailedKeeperDoesNotSlowItsReplacement(t *testing.T) {
	inCluster(t, 4, func(t *testing.T, c *cluster) {
		c.keep(c.hosts[:3]...)
		c.hosts[0].cut.Store(true)
		c.hosts[0].suspect.Store(true)
		time.Sleep(10 * time.Second)
		began := time.Now()
		c.keep(c.hosts[1:]...)
		if took := time.Since(began); took > 4*time.Second {
			t.Errorf("the replacement took %v; want at most 4s", took)
		}
	})
}

func TestSuspectKeeperThatAnswersIsNotAway(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		c.hosts[2].suspect.Store(true)
		c.must(c.complete(3))
	})
}

func TestFileThatNoKeeperHasLeavesListWhenAllHaveAnswered(t *testing.T) {
	t.Parallel()
	withKeepers(t, func(t *testing.T, c *cluster) {
		hash, off := strings.Repeat("ab", 32), c.followers()[0]
		off.kill()
		c.write(journal.Record{Kind: kindFile, ID: fileID(hash), Value: []byte(hash)})
		leader, _ := c.leader()
		files := leader.replica().files
		files.follow() // a file can be missing only until the master runs
		time.Sleep(time.Minute)
		if got := files.lacking(); len(got) != 1 {
			t.Errorf("while a keeper is off, the leader lacks %v; want the file", got)
		}
		c.startAll()
		if !strings.Contains(c.logged(), "a job's file is missing from every keeper") {
			t.Error("the leader has not logged the loss of the file")
		}
	})
}

func TestRecoveryDoesNotWaitForTheFilesOfLostKeepers(t *testing.T) {
	t.Parallel()
	withKeepers(t, func(t *testing.T, c *cluster) {
		hash, survivor := strings.Repeat("ab", 32), c.followers()[0]
		c.write(journal.Record{Kind: kindFile, ID: fileID(hash), Value: []byte(hash)})
		c.await(func() error {
			if len(survivor.replica().files.lacking()) == 0 {
				return errors.New("the file isn't listed yet")
			}
			return nil
		})

		for _, h := range c.hosts {
			if h != survivor {
				h.kill()
				h.suspect.Store(true)
			}
		}
		c.must(survivor.process.Load().Recover(t.Context()))
		c.awaitComplete(1)
	})
}

func TestFullDiskOfOtherKeeperIsErrFull(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		c.hosts[1].process.Load().handler = server.Func(func(http.ResponseWriter, *http.Request) error { return fmt.Errorf("store: %w", blob.ErrFull) })
		c.keep(c.hosts[0])
		_, term := c.leader()
		if err := term.store(t.Context(), member{2, c.hosts[1].Host}, "hash"); !errors.Is(err, blob.ErrFull) {
			t.Errorf("store = %v; want ErrFull", err)
		}
	})
}

func TestEndRightAfterReplacementLeavesNoCopy(t *testing.T) {
	hostsOf := func(h *host) []Host {
		st := h.replica().current()
		return st.hosts()
	}

	inCluster(t, 4, func(t *testing.T, c *cluster) {
		c.keep(c.hosts[0], c.hosts[1], c.hosts[2])
		c.must(c.set(c.hosts[0], c.hosts[1], c.hosts[3]))

		// The leader dismisses the former keeper only in its next round.
		for hasNode(hostsOf(c.hosts[0]), c.hosts[2].Node) {
			time.Sleep(time.Millisecond)
		}
		c.must(c.hosts[0].process.Load().Set(t.Context(), Settings{}))

		time.Sleep(time.Minute)
		for i, h := range c.hosts {
			if h.replica() != nil {
				t.Errorf("host %d still has a copy", i)
			}
		}
	})
}
