package keeper

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// errBackup is the fault of a replica that was restored from a backup. Such a replica has forgotten
// its later votes and entries, and doesn't know who the keepers are by now. It is therefore never
// opened under its Raft ID, even if it was the only keeper. A leader repairs it by sending a new
// copy. If there is no leader, Recover makes it the only keeper of a new epoch.

var errBackup = errors.New(reasonBackup)

// backupPatience is how long a backup waits for the entries and files that its keeper lacks.
const backupPatience = 30 * time.Second

// Backup gives access to a replica's files while a backup is copying them.
type Backup struct {
	Blobs *blob.Snapshot
	r     *replica
}

// BeginBackup writes a copy of the replica's records, plus marks, below dir, which takes the place
// of Config.Dir. The copy includes every job that the leader accepted before the call. The caller
// then copies the files from Backup.Blobs, and must close it. BeginBackup returns nil if this host
// isn't a keeper.
func (k *Keeper) BeginBackup(ctx context.Context, dir string, marks ...journal.Record) (*Backup, error) {
	if f := k.fault.Load(); f != nil {
		return nil, fmt.Errorf("its copy of the pool's jobs is unusable: %s; hint: check the keepers with: scagent keep", f.describe())
	}

	r := k.replica.Load()
	if r == nil {
		return nil, k.checkNoKeeper()
	}

	b := &Backup{Blobs: r.files.store.Snapshot(), r: r}
	if err := b.copyRecords(ctx, filepath.Join(dir, "journal", Name), marks); err != nil {
		b.Blobs.Close()
		return nil, err
	}
	return b, nil
}

// checkNoKeeper is called when no replica is open. It returns an error if this host is nevertheless
// a keeper.
func (k *Keeper) checkNoKeeper() error {
	var s status
	if k.describeCopy(&s); s.HasCopy {
		return errors.New("its copy of the pool's jobs isn't open; hint: check the keepers with: scagent keep")
	}
	return nil
}

func (b *Backup) copyRecords(ctx context.Context, dir string, marks []journal.Record) error {
	r := b.r
	if err := r.catchUp(ctx); err != nil {
		return err
	}

	r.awaitApplied()
	if err := r.journal.Snapshot(dir, r.checkWhole, marks...); err != nil {
		return err
	}
	if err := journal.MarkBackup(dir); err != nil {
		return err
	}

	return r.catchUp(ctx) // wait for the files of any entries received meanwhile
}

// Err returns an error if the backup may lack files.
func (b *Backup) Err() error {
	if cause := context.Cause(b.r.ctx); cause != nil {
		return fmt.Errorf("this keeper stopped during the backup: %w", cause)
	}
	return b.Blobs.Err()
}

// checkWhole returns errPartial if the replica is still receiving its copy of all records.
func (r *replica) checkWhole() error {
	if st := r.current(); st.Index == 0 || st.Index < st.Whole {
		return errPartial
	}
	return nil
}

// catchUp waits until the replica has the entries that the leader has applied by now, and their files. Without a leader
// nothing can arrive, so it does not wait.
func (r *replica) catchUp(ctx context.Context) error {
	id := r.leader.Load()
	if id == raft.None {
		return nil
	}

	st := r.current()
	index := r.statusOf(ctx, st.member(id).Node, 0).Index // 0 if the leader has just failed
	hasEntries := func() bool { return r.current().Index >= index }
	if !wake.Until(ctx, entryPatience/10, backupPatience, hasEntries) {
		return errBehind("entries")
	}

	awaited := r.files.lacking()
	hasFiles := func() bool {
		lacking := r.files.lacking()
		awaited = slices.DeleteFunc(awaited, func(hash string) bool { return !slices.Contains(lacking, hash) })
		return len(awaited) == 0
	}
	if !wake.Until(ctx, entryPatience, backupPatience, hasFiles) {
		return errBehind(fmt.Sprint(len(awaited), " ", phrase.Plural(len(awaited), "file", "files")))
	}
	return nil
}

func errBehind(lacks string) error {
	return fmt.Errorf("this keeper is missing %s of the pool's jobs; hint: back up another keeper, or wait until it is up to date in: scagent keep", lacks)
}

// checkNoNewerCopy returns an error if another keeper responds and has a working replica, which
// must be newer than a backup.
func (k *Keeper) checkNoNewerCopy(ctx context.Context) error {
	v, hosts, _ := k.findLeader(ctx)
	for _, h := range hosts {
		s := v.statuses[h.Node]
		if s.err == nil && s.Last > 0 && s.Failure == "" {
			return fmt.Errorf("%s has a newer copy than this backup; hint: run this command on that host, or stop its agent to use the backup", k.nameOf(h))
		}
	}
	return nil
}
