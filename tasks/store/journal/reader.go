package journal

import (
	"bytes"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/scagent/scagent/tasks"
)

// Reader reads the records that are on disk. Its methods are documented on Journal.
type Reader interface {
	Get(k Kind, id tasks.ID) ([]byte, error)
	Scan(k Kind, after tasks.ID, each func(id tasks.ID, value []byte) error) error
	IDs(k Kind, after tasks.ID, each func(id tasks.ID) error) error
	IDsBefore(k Kind, before tasks.ID, each func(id tasks.ID) error) error
}

// reader is the Reader of a database.
type reader struct {
	dir string
	// view is read-locked while db is in use, and write-locked while db is replaced or a value file
	// is removed. So a transaction always finds the value files of the records that it sees.
	view sync.RWMutex
	db   *bbolt.DB

	mapped atomic.Int64              // the estimate of mapped bytes that touched maintains
	last   atomic.Pointer[lastWrite] // nil before the first write
}

// lastWrite identifies the newest write transaction. bbolt makes it visible to readers before its
// last sync has finished, so they wait for ended.
type lastWrite struct {
	id    int
	ended chan struct{}
}

// maxMapped is how many bytes of the database may be mapped into memory before touched calls releasePages.
const maxMapped = 16 << 20

// neighbourBytes is how much Linux maps at least when a program reads one page of a file.
const neighbourBytes = 64 << 10

// touched adds a transaction that accessed n bytes to the estimate of how much of the database is
// mapped into memory. Once that exceeds maxMapped, it releases the pages.
func (r *reader) touched(n int) {
	mapped := r.mapped.Add(int64(n + neighbourBytes))
	if mapped > maxMapped {
		r.mapped.Store(0)
		r.view.RLock()
		defer r.view.RUnlock()
		releasePages(r.db)
	}
}

// guarded calls f, which uses bbolt. If the disk cannot read a mapped page, or a page has changed
// since it was verified, guarded returns an error instead of ending the process.
func guarded(f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: cannot read the database: %v", ErrFailed, p)
		}
	}()
	return f()
}

// read calls f with the records bucket in a read transaction. It first waits until everything that
// f can see has been synced.
func (r *reader) read(f func(*bbolt.Bucket) error) error {
	r.view.RLock()
	defer r.view.RUnlock()

	err := guarded(func() error {
		return r.db.View(func(tx *bbolt.Tx) error {
			if last := r.last.Load(); last != nil && last.id == tx.ID() {
				<-last.ended
			}
			return f(tx.Bucket(recordsBucket))
		})
	})
	if errors.Is(err, bolterrors.ErrDatabaseNotOpen) {
		return ErrClosed
	}
	return err
}

// Get returns the verified value of a record that is on disk, or ErrNone. The caller may change
// the value.
func (r *reader) Get(k Kind, id tasks.ID) (value []byte, err error) {
	key := keyOf(k, id)
	err = r.read(func(records *bbolt.Bucket) (err error) {
		b := records.Get(key[:])
		if b == nil {
			return ErrNone
		}
		value, err = r.value(key, b)
		return err
	})

	r.touched(len(value))
	return value, err
}

// value returns a copy of the value of a stored record.
func (r *reader) value(k key, b []byte) ([]byte, error) {
	rec, err := parseRecord(k[:], b)
	switch {
	case err != nil:
		return nil, err
	case rec.form == formValue:
		return bytes.Clone(rec.contents), nil
	case rec.form == formFile:
		h, _ := rec.file()
		return readValue(r.dir, h)
	}
	return nil, fmt.Errorf("%w: a record has the form %d", ErrVersion, rec.form)
}

// Scan calls each for every record of kind k whose ID is higher than after, in ascending order. If
// each returns an error, Scan stops and returns it. Scan may miss records that are written
// meanwhile, and skips records in a form that only newer versions can read.
func (r *reader) Scan(k Kind, after tasks.ID, each func(id tasks.ID, value []byte) error) error {
	return r.walk(k, keyOf(k, after), false, true, func(p *pair) error { return each(p.key.id(), p.record) })
}

// IDs calls each with the ID of every record of kind k that is higher than after, in ascending
// order. Unlike Scan, it doesn't read the values.
func (r *reader) IDs(k Kind, after tasks.ID, each func(id tasks.ID) error) error {
	return r.walk(k, keyOf(k, after), false, false, func(p *pair) error { return each(p.key.id()) })
}

// IDsBefore calls each with the IDs of a kind, from the highest to the lowest. It begins with the first
// ID that is lower than the parameter before, or with the highest ID if that is zero.
func (r *reader) IDsBefore(k Kind, before tasks.ID, each func(id tasks.ID) error) error {
	from := keyOf(k, before)
	if before.IsZero() {
		from[0]++ // the first key of the next kind
	}
	return r.walk(k, from, true, false, func(p *pair) error { return each(p.key.id()) })
}

const (
	// walkRecords and walkBytes bound what walk reads in one transaction.
	walkRecords = 256
	walkBytes   = 1 << 20
)

// walk calls each for the records of kind k whose keys are higher than from, in ascending order. If
// down is true, it visits the lower keys in descending order instead. It reads the records' values
// only if values is true.
func (r *reader) walk(k Kind, from key, down, values bool, each func(*pair) error) error {
	batch := make([]pair, 0, walkRecords)
	for {
		clear(batch)
		batch = batch[:0]

		err := r.read(func(records *bbolt.Bucket) error {
			c := records.Cursor()
			next := c.Next
			if down {
				next = c.Prev
			}

			at, v := c.Seek(from[:])
			if down && at == nil {
				at, v = c.Last()
			} else if down || bytes.Equal(at, from[:]) {
				at, v = next()
			}

			size := 0
			hasRoom := func() bool { return len(batch) < walkRecords && size < walkBytes }
			for ; at != nil && at[0] == byte(k) && hasRoom(); at, v = next() {
				p := pair{key: key(at)}
				if values {
					value, err := r.value(p.key, v)
					if errors.Is(err, ErrVersion) {
						continue
					}
					if err != nil {
						return err
					}
					p.record = value
					size += len(value)
				}
				batch = append(batch, p)
			}
			return nil
		})
		if err != nil || len(batch) == 0 {
			return err
		}

		passed := 0
		for i := range batch {
			passed += int(recordCost) + len(batch[i].record)
			if err := each(&batch[i]); err != nil {
				return err
			}
		}

		from = batch[len(batch)-1].key
		r.touched(passed)
	}
}
