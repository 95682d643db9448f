package master

import (
	"bytes"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
)

// simDisk is a disk with a journal, which survives the restarts of its master. Package journal tests real
// ones.
type simDisk struct {
	mu      sync.Mutex
	records map[simKey][]byte
	low     bool  // only Write has space
	full    bool  // nothing has space
	fails   error // of each sync
}

type simKey struct {
	kind journal.Kind
	id   tasks.ID
}

func newSimDisk() *simDisk { return &simDisk{records: map[simKey][]byte{}} }

func (d *simDisk) set(low, full bool, fails error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.low, d.full, d.fails = low, full, fails
}

func (d *simDisk) apply(rs []journal.Record) {
	for _, r := range rs {
		if r.Value == nil {
			delete(d.records, simKey{r.Kind, r.ID})
		} else {
			d.records[simKey{r.Kind, r.ID}] = bytes.Clone(r.Value)
		}
	}
}

// simJournal is a simDisk that is open for one start of the master.
type simJournal struct {
	*simDisk
	wake, ended chan struct{}

	queue   []simCall // guarded by simDisk.mu, as the fields below
	closing bool
	failed  error
}

type simCall struct {
	done    func(error)
	records []journal.Record
	must    bool
}

func (d *simDisk) open() *simJournal {
	j := &simJournal{simDisk: d, wake: make(chan struct{}, 1), ended: make(chan struct{})}
	go j.run()
	return j
}

func (j *simJournal) Try(done func(error), rs ...journal.Record) { j.add(simCall{done, rs, false}) }
func (j *simJournal) Write(done func(error), rs ...journal.Record) {
	j.add(simCall{done, rs, true})
}

func (j *simJournal) add(c simCall) {
	j.mu.Lock()
	closing := j.closing
	if !closing {
		j.queue = append(j.queue, c)
	}
	j.mu.Unlock()
	if closing {
		go c.done(journal.ErrClosed)
		return
	}
	j.signal()
}

func (j *simJournal) signal() {
	select {
	case j.wake <- struct{}{}:
	default:
	}
}

func (j *simJournal) run() {
	defer close(j.ended)
	for {
		waits, closing := j.write()
		if closing {
			return
		}
		var again <-chan time.Time
		if waits {
			again = time.After(time.Second)
		}
		select {
		case <-j.wake:
		case <-again:
		}
	}
}

// write writes as much of the queue as it can, and reports whether some of it waits for space.
func (j *simJournal) write() (waits, closing bool) {
	j.mu.Lock()
	queue := j.queue
	j.queue = nil
	var kept []simCall
	var tell []func()
	for _, c := range queue {
		var err error
		switch {
		case j.failed != nil:
			err = j.failed
		case j.full && c.must && !j.closing, len(kept) > 0 && c.must: // in order
			kept = append(kept, c)
			continue
		case j.full || j.low && !c.must || len(kept) > 0:
			err = journal.ErrFull
		case j.fails != nil && len(c.records) > 0:
			j.failed = errors.Join(journal.ErrFailed, j.fails)
			err = j.failed
		default:
			j.apply(c.records)
		}
		tell = append(tell, func() { c.done(err) })
	}
	j.queue = append(kept, j.queue...)
	waits, closing = len(kept) > 0, j.closing
	j.mu.Unlock()
	for _, f := range tell {
		f()
	}
	return waits, closing
}

// crash ends the journal as a crash of its process or machine does: a first part of the pending records may
// be on disk.
func (j *simJournal) crash(r *rand.Rand) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.failed == nil && !j.full && j.fails == nil {
		for _, c := range j.queue[:r.IntN(len(j.queue)+1)] {
			j.apply(c.records)
		}
	}
	j.failed = errors.Join(journal.ErrFailed, errors.New("the machine is off"))
}

func (j *simJournal) Close() error {
	j.mu.Lock()
	j.closing = true
	j.mu.Unlock()
	j.signal()
	<-j.ended
	return nil
}

func (j *simJournal) Get(k journal.Kind, id tasks.ID) ([]byte, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if v, ok := j.records[simKey{k, id}]; ok {
		return v, nil
	}
	return nil, journal.ErrNone
}

func (j *simJournal) ids(k journal.Kind) (ids []tasks.ID) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for key := range maps.Keys(j.records) {
		if key.kind == k {
			ids = append(ids, key.id)
		}
	}
	slices.SortFunc(ids, func(a, b tasks.ID) int { return bytes.Compare(a[:], b[:]) })
	return ids
}

func (j *simJournal) Len(k journal.Kind) int { return len(j.ids(k)) }

func (j *simJournal) Scan(k journal.Kind, after tasks.ID, each func(tasks.ID, []byte) error) error {
	return j.IDs(k, after, func(id tasks.ID) error {
		v, err := j.Get(k, id)
		if err != nil {
			return nil // it was removed meanwhile
		}
		return each(id, v)
	})
}

func (j *simJournal) IDs(k journal.Kind, after tasks.ID, each func(tasks.ID) error) error {
	for _, id := range j.ids(k) {
		if bytes.Compare(id[:], after[:]) <= 0 {
			continue
		}
		if err := each(id); err != nil {
			return err
		}
	}
	return nil
}

func (j *simJournal) IDsBefore(k journal.Kind, before tasks.ID, each func(tasks.ID) error) error {
	for _, id := range slices.Backward(j.ids(k)) {
		if !before.IsZero() && bytes.Compare(id[:], before[:]) >= 0 {
			continue
		}
		if err := each(id); err != nil {
			return err
		}
	}
	return nil
}
