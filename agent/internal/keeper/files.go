package keeper

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/singleflight"

	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/journal"
)

const (
	// fetchInterval is the time between two tries to fetch a file.
	fetchInterval = 500 * time.Millisecond
	// maxSyncTries is how often Term.Sync asks the keepers for one file.
	maxSyncTries = 20
	// maxSyncs is how many blobs of a tree Term.Sync passes on at once.
	maxSyncs = 16
	// maxFetches is how many missing files are fetched at once.
	maxFetches = 4
	// spareTime is how long an unlisted file is kept while there is a leader, in case a log entry
	// that lists it is still to come.
	spareTime = 30 * time.Second
)

// files manages a replica's files. The list of files is replicated as records of kindFile, whose
// value is the file's hash.
type files struct {
	store    *blob.Store
	fetching singleflight.Group // by hash

	// mu guards the fields below.
	mu      sync.Mutex
	listed  map[tasks.ID]string  // hashes by the ID of their record
	missing map[string]bool      // files that are listed but not on this disk
	held    map[string]bool      // files that the replica holds: all, unless a master runs here
	spare   map[string]time.Time // files that are held but not listed, and since when
	misfits map[string]misfit    // files that didn't fit on the disk, by hash
	master  Master               // set while the keepers' node runs here; it holds its own files
}

func fileID(hash string) (id tasks.ID) {
	b, _ := hex.DecodeString(hash) // the store has already validated it
	copy(id[:], b)
	return id
}

func (r *replica) openFiles(j journal.Reader) (f *files, err error) {
	f = &files{
		listed:  map[tasks.ID]string{},
		missing: map[string]bool{},
		held:    map[string]bool{},
		spare:   map[string]time.Time{},
		misfits: map[string]misfit{},
	}

	f.store, err = blob.Open(blob.Config{
		Dir:         filepath.Join(r.cfg.Dir, "blobs"),
		Bases:       blob.KeptBases,
		ExpectsSync: true,
		MakeRoom:    r.makeRoomForFile,
		Repair:      r.repair,
	})
	if err != nil {
		return nil, err
	}

	f.follow()
	err = j.Scan(kindFile, tasks.ID{}, func(id tasks.ID, hash []byte) error {
		f.apply([]journal.Record{{Kind: kindFile, ID: id, Value: hash}})
		return nil
	})
	if err != nil {
		f.store.Close()
		return nil, err
	}
	return f, nil
}

// makeRoomForFile is called when n more bytes of a file don't fit on the disk. It reports whether it
// has freed any space.
func (r *replica) makeRoomForFile(n int64) bool {
	f := r.files
	if freed := f.store.Replica.TrimBases(0); freed > 0 {
		return true
	}
	if freed := r.cfg.Caches.MakeRoom(n); freed > 0 {
		return true
	}

	f.mu.Lock()
	m := f.master
	f.mu.Unlock()
	if m != nil && m.MakeRoom(n) {
		return true
	}

	r.noteFailedWrite(n)
	return false
}

// apply updates the list of files from the kindFile records in rs.
func (f *files) apply(rs []journal.Record) {
	f.mu.Lock()
	defer f.mu.Unlock()

	for _, r := range rs {
		if r.Kind != kindFile {
			continue
		}

		hash := cmp.Or(string(r.Value), f.listed[r.ID])
		f.listed[r.ID] = hash
		if r.Value == nil {
			delete(f.listed, r.ID)
		}
		if f.master == nil || f.missing[hash] || f.held[hash] {
			f.noteLocked(hash)
		}
	}
}

// noteLocked holds a file if it is here, and notes whether it is missing or spare.
func (f *files) noteLocked(hash string) {
	delete(f.missing, hash)
	delete(f.spare, hash)

	_, listed := f.listed[fileID(hash)]
	held := f.held[hash] || f.store.Hold(hash) == nil
	if held {
		f.held[hash] = true
		if !listed {
			f.spare[hash] = time.Now()
		}
	} else if listed {
		f.missing[hash] = true
	}
}

// removeSpare deletes the files that have been off the list for longer than spareTime. Time without
// a leader doesn't count, because the replica then can't learn which entries were committed.
func (f *files) removeSpare(hasLeader bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for hash, since := range f.spare {
		if !hasLeader {
			f.spare[hash] = time.Now()
		} else if time.Since(since) > spareTime {
			f.store.Replica.SetHolds(hash, 0)
			f.store.Expire(hash)
			delete(f.held, hash)
			delete(f.spare, hash)
		}
	}
}

// forgetMaster removes the holds that the last master has left.
func (f *files) forgetMaster() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for hash := range f.held {
		f.store.Replica.SetHolds(hash, 1)
	}
}

// lead hands the files over to the master m by releasing the replica's holds, so that the store
// keeps only the files that m needs. ctx is the context of m's Term.
func (f *files) lead(ctx context.Context, m Master) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if ctx.Err() != nil {
		return
	}

	f.master = m
	for hash := range f.held {
		f.store.Replica.ForgetPuts(hash) // the replica's download counts as one, which no client would withdraw
		f.store.Release(hash)
	}
	clear(f.held)
	clear(f.spare)
}

// follow takes the files back from the master, undoing lead. It must be called before the master
// learns that a write has failed. The master then drops that write's files, although the next
// leader may still commit it.
func (f *files) follow() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.master = nil
	for _, hash := range slices.AppendSeq(f.store.Replica.Hashes(), maps.Values(f.listed)) {
		f.noteLocked(hash)
	}
}

// lacking returns the hashes of the missing files.
func (f *files) lacking() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Collect(maps.Keys(f.missing))
}

// sweep updates the replicated list of files, by removing each file that the master has dropped.
func (t *Term) sweep() {
	f := t.r.files
	f.mu.Lock()
	defer f.mu.Unlock() // so that a file that is stored again meanwhile is listed after this write

	var rs []journal.Record
	for id, hash := range f.listed {
		if f.master != nil && !f.missing[hash] && !f.store.Has(hash) {
			rs = append(rs, journal.Record{Kind: kindFile, ID: id})
		}
	}

	if len(rs) > 0 {
		t.Write(func(error) {}, rs...)
	}
}

// fetch copies a file from another keeper to the disk.
func (r *replica) fetch(node, hash string) error {
	_, err, _ := r.files.fetching.Do(hash, func() (any, error) { return nil, r.download(node, hash) })
	if err != nil {
		return err
	}

	r.files.mu.Lock()
	r.files.noteLocked(hash)
	r.files.mu.Unlock()
	return r.files.store.Sync(hash) // fails if removeSpare was faster
}

// tendFiles fetches the missing files and removes the spare ones, until the replica is closed.
func (r *replica) tendFiles() {
	for wake.Wait(r.ctx, time.After(fetchInterval)) {
		r.fetchAll(r.ctx)
		r.repairAll()
		r.files.forgetMisfits()
		r.trimBases()
		r.files.removeSpare(r.leader.Load() != raft.None)
	}
}

// fetchAll asks the other keepers once for each missing file. The leader removes a file from the list
// if all of them have answered that they lack it too. It doesn't wait for a former keeper that has
// failed, such as one that a recovery has given up.
func (r *replica) fetchAll(ctx context.Context) {
	missing := r.files.lacking()
	answered := true
	st := r.current()
	for _, h := range r.others() {
		isLost := !hasNode(st.hosts(), h.Node) && !r.cfg.Alive(h.Node)
		if err := r.fetchFrom(ctx, h.Node, missing); err != nil && !isLost {
			answered = false
		}
		missing = slices.DeleteFunc(missing, r.files.store.Has)
	}

	if t := r.term.Load(); t != nil && answered {
		for _, hash := range slices.DeleteFunc(missing, r.files.store.Has) {
			r.log().Warn("keeper: a job's file is missing from every keeper", "blob", hash)
			t.Write(func(error) {}, journal.Record{Kind: kindFile, ID: fileID(hash)})
		}
	}
}

// fetchFrom downloads whichever of the given files node has. It stops at the first error, but
// carries on past a file that doesn't fit on the disk.
func (r *replica) fetchFrom(ctx context.Context, node string, hashes []string) error {
	g, asking := errgroup.WithContext(ctx)
	g.SetLimit(maxFetches)
	var full atomic.Bool
	for _, hash := range hashes {
		g.Go(func() error {
			if err := asking.Err(); err != nil {
				return err
			}
			switch err := r.fetch(node, hash); {
			case errors.Is(err, blob.ErrFull):
				full.Store(true)
			case !errors.Is(err, blob.ErrNotFound):
				return err
			}
			return nil
		})
	}

	err := g.Wait()
	if err == nil && full.Load() {
		return blob.ErrFull
	}
	return err
}

// others returns the other hosts that may have files: the members, and former keepers that have not removed their copy
// yet. The leader comes first.
func (r *replica) others() []Host {
	st := r.current()
	hosts := uniqueHosts([]Host{st.member(r.leader.Load()).Host}, st.hosts(), r.cfg.Announced())
	return slices.DeleteFunc(hosts, func(h Host) bool { return h.Node == "" || h.Node == r.cfg.Self.Node })
}

// uniqueHosts returns each node of the lists once.
func uniqueHosts(lists ...[]Host) (hosts []Host) {
	for _, h := range slices.Concat(lists...) {
		if !hasNode(hosts, h.Node) {
			hosts = append(hosts, h)
		}
	}
	return hosts
}

func hasNode(hosts []Host, node string) bool {
	return slices.ContainsFunc(hosts, func(h Host) bool { return h.Node == node })
}
