package keeper

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/taskerr"
)

// ErrDeposed is the error of writes when this host no longer leads. The next leader may have their records.
var ErrDeposed = taskerr.ErrDeposed

// leadRetry is how long the leader waits before it tries again to start the keepers' node.
const leadRetry = 2 * time.Second

// Term represents one period during which this host is the leader. It implements master.Journal, by
// replicating the writes.
type Term struct {
	r      *replica
	number uint64 // the Raft term
	after  uint64 // entries up to this index are not of this Term
	ctx    context.Context
	end    context.CancelFunc
	master atomic.Pointer[Master]
	space  termSpace

	changing sync.Mutex // is held while the settings change

	// mu guards the fields below.
	mu           sync.Mutex
	queue        []write
	proposed     [][]write     // the writes in each proposed entry that isn't committed yet
	reported     chan struct{} // closed when all results so far were reported
	aborted      bool
	unwritten    []unwritten
	fileTurns    map[fileLane]chan struct{}
	full, ending error                // reasons why Try currently rejects writes, or nil
	lacking      map[string]time.Time // since when each keeper has been behind, by node; replaced, never modified
	problem      error                // why the keepers' node isn't running
}

// Master is what this package needs from the master that runs in the keepers' node.
type Master interface {
	MakeRoom(bytes int64) bool
	SetRetain(age time.Duration, tasks int, bytes int64)
	// Keeps returns how many tasks have not ended, and how many runs have files that nobody has fetched.
	Keeps() (open, unfetched int)
	// ReadsAll reports whether this release could read all records.
	ReadsAll() bool
}

// write is one call of Write.
type write struct {
	done    func(error)
	records []journal.Record
}

func newTerm(r *replica, number uint64) *Term {
	t := &Term{r: r, number: number, reported: make(chan struct{}), fileTurns: map[fileLane]chan struct{}{}}
	close(t.reported)
	t.after, _ = r.LastIndex()
	t.ctx, t.end = context.WithCancel(r.ctx)
	return t
}

// lead runs the keepers' node until the Term ends.
func (t *Term) lead() {
	t.r.leading <- struct{}{}
	defer func() { <-t.r.leading }()

	defer t.commit()                   // waits for the goroutines of reportLocked
	if err := t.commit(); err != nil { // all earlier entries are applied when this one is
		return
	}

	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(t.reconcile)
	for t.ctx.Err() == nil && !t.Ended() {
		err := t.runPool()
		if err != nil && t.ctx.Err() == nil {
			t.r.log().Error("keeper: the member pool can't start", "err", err)
			t.set(&t.problem, err)
			wake.Wait(t.ctx, time.After(leadRetry))
		}
	}
}

// runPool starts the keepers' node with a new boot number, and returns when it has stopped.
func (t *Term) runPool() error {
	t.r.fetchAll(t.ctx)
	handedOver := t.handOver()
	if handedOver { // a master would report the files that didn't fit here as lost
		wake.Wait(t.ctx, time.After(leadRetry))
	}
	if t.ctx.Err() != nil {
		return nil
	}

	err := t.changeSettings(func(s *Settings) { s.Boot = max(s.Boot+1, time.Now().UnixMilli()) })
	if err != nil {
		return err
	}

	if err := os.RemoveAll(t.TempDir()); err != nil {
		return err
	}
	if err := os.Mkdir(t.TempDir(), 0o700); err != nil {
		return err
	}

	t.r.awaitApplied() // wait for the entries of earlier Terms
	t.r.files.forgetMaster()
	defer t.r.files.follow()
	defer t.master.Store(nil)
	return t.r.cfg.Lead(t.ctx, t)
}

// Started tells the keeper that the master has read the journal, and holds the files that it needs.
func (t *Term) Started(m Master) {
	t.master.Store(&m)
	t.r.files.lead(t.ctx, m)
	t.set(&t.problem, nil)
}

// set sets a field that t.mu guards.
func (t *Term) set(field *error, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	*field = err
}

// Key returns the seed of the key of the keepers' node.
func (t *Term) Key() []byte { return t.r.Key }

// Node returns the id of the keepers' node.
func (t *Term) Node() string { return t.r.pool }

// TempDir returns a directory for the other files of the keepers' node. It is emptied each time
// that node starts.
func (t *Term) TempDir() string { return filepath.Join(t.r.cfg.Dir, "tmp") }

// Boot returns the boot id of the keepers' node, which increases each time that node starts.
func (t *Term) Boot() string { return strconv.FormatInt(t.Settings().Boot, 36) }

// Settings returns the replicated settings.
func (t *Term) Settings() Settings { return t.r.current().Settings }

// Ended reports whether the user has ended the keepers, in which case their node leaves the pool.
func (t *Term) Ended() bool { return len(t.Settings().Wanted) == 0 }

// Blobs returns the store for the files of the keepers' node. The caller must not close it.
func (t *Term) Blobs() *blob.Store { return t.r.files.store }

func (t *Term) changeSettings(change func(*Settings)) error {
	t.changing.Lock()
	defer t.changing.Unlock()

	s := t.Settings()
	change(&s)
	b, _ := json.Marshal(&s) // cannot fail for these fields
	return t.commit(journal.Record{Kind: kindSettings, Value: b})
}

// commit writes rs, and blocks until a majority has them on disk or the write fails.
func (t *Term) commit(rs ...journal.Record) error {
	result := make(chan error, 1)
	t.Write(func(err error) { result <- err }, rs...)
	return <-result
}

// Write replicates rs, and calls done once a majority has them on disk. It corresponds to
// journal.Journal.Write.
func (t *Term) Write(done func(error), rs ...journal.Record) { t.add(write{done, rs}, false) }

// Try is like Write, but rejects the records if the keepers are short of disk space or are being
// ended. A committed entry can't be rejected, so Try decides in advance, from the space that the
// keepers have reported.
func (t *Term) Try(done func(error), rs ...journal.Record) { t.add(write{done, rs}, len(rs) > 0) }

func (t *Term) add(w write, mayReject bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	switch err := cmp.Or(t.ending, t.full); {
	case err != nil && mayReject:
		t.reportLocked(err, w)
	case t.aborted:
		t.reportLocked(ErrDeposed, w)
	default:
		t.queue = append(t.queue, w)
		t.r.busy.Send()
	}
}

// reportLocked calls the done functions of writes with err, after those of all earlier calls. It
// does so in a goroutine, so that Raft doesn't wait for them to take the master's lock.
func (t *Term) reportLocked(err error, writes ...write) {
	before := t.reported
	reported := make(chan struct{})
	t.reported = reported
	go func() {
		defer close(reported)
		<-before
		for _, w := range writes {
			w.done(err)
		}
	}()
}

// propose packs the queued writes into log entries, and proposes them to Raft. Like committed, it
// is called from the replica's run goroutine.
func (t *Term) propose() {
	t.mu.Lock()
	defer t.mu.Unlock()

	for len(t.queue) > 0 {
		data := []byte{format}
		n := 0
		for ; n < len(t.queue) && len(data) < maxEntryBytes; n++ {
			for _, r := range t.queue[n].records {
				data = appendRecord(data, r)
			}
		}

		if err := t.r.node.Propose(data); err != nil { // this host hands the lead over, or is no member any more
			return
		}
		t.proposed = append(t.proposed, t.queue[:n:n])
		t.queue = t.queue[n:]
	}
}

// committed reports the writes of entries that were applied.
func (t *Term) committed(entries []*raftpb.Entry) {
	t.mu.Lock()
	defer t.mu.Unlock()

	for _, e := range entries {
		ofThisTerm := e.GetTerm() == t.number && e.GetIndex() > t.after
		hasWrites := e.GetType() == raftpb.EntryNormal && len(e.Data) > 0
		if !t.aborted && ofThisTerm && hasWrites {
			t.noteUnwrittenLocked(t.proposed[0])
			t.reportLocked(nil, t.proposed[0]...)
			t.proposed[0] = nil
			t.proposed = t.proposed[1:]
		}
	}
}

// abort ends the Term, and fails its writes.
func (t *Term) abort() {
	t.end()
	t.r.files.follow()

	t.mu.Lock()
	defer t.mu.Unlock()

	t.aborted = true
	for _, writes := range append(t.proposed, t.queue) {
		t.reportLocked(ErrDeposed, writes...)
	}
	t.proposed = nil
	t.queue = nil
}

// Get reads a record, as journal.Journal.Get does. It sees all completed writes.
func (t *Term) Get(k journal.Kind, id tasks.ID) ([]byte, error) {
	isWanted := func(r journal.Record) bool { return r.Kind == k && r.ID == id }
	return t.reader(isWanted).Get(k, id)
}

// Scan iterates over records, as journal.Journal.Scan does. It sees all completed writes.
func (t *Term) Scan(k journal.Kind, after tasks.ID, each func(tasks.ID, []byte) error) error {
	return t.reader(ofKind(k)).Scan(k, after, each)
}

// IDs iterates over record IDs, as journal.Journal.IDs does. It sees all completed writes.
func (t *Term) IDs(k journal.Kind, after tasks.ID, each func(tasks.ID) error) error {
	return t.reader(ofKind(k)).IDs(k, after, each)
}

// IDsBefore iterates over record IDs, as journal.Journal.IDsBefore does. It sees all completed
// writes.
func (t *Term) IDsBefore(k journal.Kind, before tasks.ID, each func(tasks.ID) error) error {
	return t.reader(ofKind(k)).IDsBefore(k, before, each)
}
