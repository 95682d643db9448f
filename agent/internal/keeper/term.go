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
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/taskerr"
)

// ErrDeposed is the error of writes when this host no longer leads. The next leader may have their records.
var ErrDeposed = taskerr.ErrDeposed

// leadRetry is the time between two starts of the member pool on one host.
const leadRetry = 2 * time.Second

// Term is the time in which this host leads. It implements master.Journal.
type Term struct {
	r      *replica
	number uint64 // of Raft
	after  uint64 // entries up to this index are not of this Term
	ctx    context.Context
	end    context.CancelFunc
	master atomic.Pointer[Master]
	space  termSpace

	changing sync.Mutex // is held while the settings change

	// mu guards the fields below.
	mu           sync.Mutex
	queue        []write
	proposed     [][]write     // for each entry that is not committed yet
	reported     chan struct{} // closed when all results so far were reported
	aborted      bool
	unwritten    []unwritten
	fileTurns    map[fileLane]chan struct{}
	full, ending error                // why Try fails at the moment
	lacking      map[string]time.Time // by node: since when a keeper lacks something; it is replaced, never changed
	problem      error                // why the member pool does not run
}

// Master is what the keepers need of the master of the member pool.
type Master interface {
	MakeRoom(bytes int64) bool
	SetRetain(age time.Duration, tasks int, bytes int64)
	// Keeps returns how many tasks have not ended, and how many runs have files that nobody has fetched.
	Keeps() (open, unfetched int)
	// Need returns the oldest release that can run the stored jobs.
	Need() release.Need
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

// lead runs the member pool until the Term ends.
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

// runPool starts the member pool with a new boot, and returns when it has ended.
func (t *Term) runPool() error {
	t.r.fetchAll(t.ctx)
	handedOver := t.handOver()
	if handedOver { // a master would report the files that have not fit here as lost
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

	t.r.awaitApplied() // the entries of earlier Terms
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

// Key returns the seed of the key of the member pool.
func (t *Term) Key() []byte { return t.r.Key }

// Node returns the id of the member pool.
func (t *Term) Node() string { return t.r.pool }

// TempDir returns a directory for other files of the member pool, which is empty at each start.
func (t *Term) TempDir() string { return filepath.Join(t.r.cfg.Dir, "tmp") }

// Boot returns the boot of the member pool, which is larger than all before.
func (t *Term) Boot() string { return strconv.FormatInt(t.Settings().Boot, 36) }

// Settings returns the replicated settings.
func (t *Term) Settings() Settings { return t.r.current().Settings }

// Ended reports whether the user has ended the keepers. The member pool then leaves.
func (t *Term) Ended() bool { return len(t.Settings().Wanted) == 0 }

// Blobs returns the store for the files of the member pool, which must not close it.
func (t *Term) Blobs() *blob.Store { return t.r.files.store }

func (t *Term) changeSettings(change func(*Settings)) error {
	t.changing.Lock()
	defer t.changing.Unlock()

	s := t.Settings()
	change(&s)
	b, _ := json.Marshal(&s) // cannot fail for these fields
	return t.commit(journal.Record{Kind: kindSettings, Value: b})
}

// commit is Write that waits.
func (t *Term) commit(rs ...journal.Record) error {
	result := make(chan error, 1)
	t.Write(func(err error) { result <- err }, rs...)
	return <-result
}

// Write is journal.Journal.Write. It calls done when a majority has the records on disk.
func (t *Term) Write(done func(error), rs ...journal.Record) { t.add(write{done, rs}, false) }

// Try is journal.Journal.Try. A committed entry cannot be rejected, so Try goes by the space that the keepers have
// reported.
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

// reportLocked calls the functions of writes, after those of earlier calls. Raft does not wait for them, because they
// take the lock of the master.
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

// propose makes entries of the queue. The goroutine of the replica calls it, as it does committed.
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
func (t *Term) committed(entries []raftpb.Entry) {
	t.mu.Lock()
	defer t.mu.Unlock()

	for _, e := range entries {
		ofThisTerm := e.Term == t.number && e.Index > t.after
		hasWrites := e.Type == raftpb.EntryNormal && len(e.Data) > 0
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

// Get is journal.Journal.Get.
func (t *Term) Get(k journal.Kind, id tasks.ID) ([]byte, error) {
	isWanted := func(r journal.Record) bool { return r.Kind == k && r.ID == id }
	return t.reader(isWanted).Get(k, id)
}

// Scan is journal.Journal.Scan.
func (t *Term) Scan(k journal.Kind, after tasks.ID, each func(tasks.ID, []byte) error) error {
	return t.reader(ofKind(k)).Scan(k, after, each)
}

// IDs is journal.Journal.IDs.
func (t *Term) IDs(k journal.Kind, after tasks.ID, each func(tasks.ID) error) error {
	return t.reader(ofKind(k)).IDs(k, after, each)
}

// IDsBefore is journal.Journal.IDsBefore.
func (t *Term) IDsBefore(k journal.Kind, before tasks.ID, each func(tasks.ID) error) error {
	return t.reader(ofKind(k)).IDsBefore(k, before, each)
}
