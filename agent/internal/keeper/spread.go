package keeper

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/journal"
	"golang.org/x/sync/errgroup"
)

// Sync blocks until a majority of the keepers have a file on disk. The master calls it before
// writing a record that refers to the file. If disks are full, the error wraps blob.ErrFull.
func (t *Term) Sync(name string) error {
	var syncs errgroup.Group
	syncs.SetLimit(maxSyncs)
	for _, hash := range t.r.files.store.Replica.BlobsOf(name) { // the other keepers store the blobs of a tree like any files
		syncs.Go(func() error { return t.syncFile(hash) })
	}
	return syncs.Wait()
}

func (t *Term) syncFile(hash string) (err error) {
	for range maxSyncTries {
		err = t.spread(hash)
		if err == nil {
			t.r.files.mu.Lock()
			defer t.r.files.mu.Unlock() // so that this write is ordered with sweep's
			t.Write(func(error) {}, journal.Record{Kind: kindFile, ID: fileID(hash), Value: []byte(hash)})
			return nil
		}

		if errors.Is(err, blob.ErrFull) {
			break
		}
		if !wake.Wait(t.ctx, time.After(fetchInterval)) {
			break
		}
	}
	if t.ctx.Err() != nil {
		return ErrDeposed
	}
	return fmt.Errorf("can't store a file on a majority of the keepers: %w", err)
}

// spread has all keepers fetch a file from this one, and returns when a majority has it.
func (t *Term) spread(hash string) (err error) {
	type answer struct {
		id  uint64
		err error
	}

	needed, stop := context.WithCancel(t.ctx)
	defer stop()

	st := t.r.current()
	answers := make(chan answer, len(st.Members))
	for _, m := range st.Members {
		t.r.wg.Go(func() { answers <- answer{m.ID, t.store(needed, m, hash)} })
	}

	has := map[uint64]bool{}
	for range st.Members {
		a := <-answers
		has[a.id] = a.err == nil
		if err == nil || errors.Is(a.err, blob.ErrFull) {
			err = a.err
		}
		if has[t.r.ID] && st.majority(func(id uint64) bool { return has[id] }) {
			return nil
		}
	}
	return err
}

// store makes member m fetch a file from this host, and blocks until the file is on m's disk. If
// needed is canceled while the file is waiting for its turn, store gives up, and m finds the file
// in the replicated list later.
func (t *Term) store(needed context.Context, m member, hash string) error {
	if m.ID == t.r.ID {
		return t.Blobs().Sync(hash)
	}

	turns := t.turnsFor(m.Node, hash)
	if !wake.TryPut(turns, struct{}{}) {
		select {
		case turns <- struct{}{}:
		case <-needed.Done():
			return ErrDeposed // unless we were deposed, nobody reads this result
		}
	}
	defer func() { <-turns }()

	if err := t.r.call(t.ctx, http.MethodPost, m.Node, "files/"+hash, nil, nil); err != nil {
		return errorOn(t.r.nameOf(m.Host), err)
	}
	return nil
}

// majority reports whether holds is true for a majority of the voters. During a membership change,
// it must be true for a majority of both the old and the new voters.
func (p *position) majority(holds func(id uint64) bool) bool {
	for _, voters := range [][]uint64{p.Conf.Voters, p.Conf.VotersOutgoing} {
		against := slices.DeleteFunc(slices.Clone(voters), holds)
		if len(voters) > 0 && 2*len(against) >= len(voters) {
			return false
		}
	}
	return true
}

// Only a few files are sent to a keeper at a time, so that each can reuse the connection of an
// earlier one. A handshake costs more than a small file.
const (
	smallFilesAtOnce = 3
	largeFilesAtOnce = 2
	largeFileBytes   = 4 << 20

	// A keeper whose Config.TravelTime exceeds farTravelTime gets more small files at once, because
	// round trips limit its rate.
	farFilesAtOnce = 16
	farTravelTime  = 200 * time.Millisecond
)

// fileLane identifies a group of file transfers to one node that share a concurrency limit.
type fileLane struct {
	node   string
	atOnce int
}

// turnsFor returns the semaphore that limits concurrent transfers to node, for files of the same
// size class as hash.
func (t *Term) turnsFor(node, hash string) chan struct{} {
	lane := fileLane{node, smallFilesAtOnce}
	if t.Blobs().SizeOf(hash) >= largeFileBytes {
		lane.atOnce = largeFilesAtOnce
	} else if t.r.travelTime(node) > farTravelTime {
		lane.atOnce = farFilesAtOnce
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	if t.fileTurns[lane] == nil {
		t.fileTurns[lane] = make(chan struct{}, lane.atOnce)
	}
	return t.fileTurns[lane]
}
