package journal

import (
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"github.com/scagent/scagent/tasks/store/fulldisk"
)

const (
	// maxGroup is how many bytes of records are written and synced at once, unless one call has
	// more. Value files don't count.
	maxGroup = 4 << 20
	// maxCall is how many bytes the records of one call may have, without value files.
	maxCall = 64 << 20
	// recordCost is how many bytes a record takes in addition to its value.
	recordCost = int64(elementSize + keySize + recordHeader)
)

// commit writes calls from the front of w.todo in one transaction. It takes at least one call, and
// more as long as their total size is within limit bytes.
func (w *writer) commit(limit int64) {
	calls := w.nextGroup(limit)
	if len(calls) == 0 {
		return
	}

	began := time.Now()
	if err := w.store(calls); err != nil {
		w.todo = slices.Concat(calls, w.todo)
		w.fail(err)
		return
	}

	w.lingering.noteStored(calls, began)
	for _, c := range calls {
		c.done(nil)
	}
}

// nextGroup removes the calls for the next transaction from w.todo and returns them. Along the way,
// it fails calls that are invalid, and calls from Try for which there is no space.
func (w *writer) nextGroup(limit int64) []call {
	calls := make([]call, 0, len(w.todo))
	var size, files int64
	space := int64(-1) // not checked yet
	var fileSpace int64

	for len(w.todo) > 0 {
		c := &w.todo[0]
		n, f, err := w.size(c)
		if err == nil && len(calls) > 0 && size+n > limit {
			break
		}

		if err == nil && !c.must {
			err = w.checkMappable(size + n)
		}
		if err == nil && !c.must {
			if space < 0 {
				space, fileSpace = w.space()
			}
			if size+n > space || f > 0 && files+f > fileSpace {
				if w.low == nil {
					w.setLow(true, fileSpace)
				}
				err = w.low
			}
		}

		if err != nil {
			c.done(err)
		} else {
			size += n
			files += f
			calls = append(calls, *c)
		}

		*c = call{}
		w.todo = w.todo[1:]
	}
	return calls
}

// size returns how many bytes the records of a call take in the database, and in value files.
func (w *writer) size(c *call) (records, files int64, err error) {
	for i := range c.records {
		r := &c.records[i]
		if r.Kind == 0 {
			return 0, 0, fmt.Errorf("%w: kind 0; kinds begin with 1", ErrBad)
		}

		n := int64(len(r.Value))
		if len(r.Value) > w.cfg.FileBytes {
			files += n
			n = fileContents
		}
		records += recordCost + n
	}

	if records > maxCall {
		return 0, 0, fmt.Errorf("%w: the records of one call have %d bytes, and the limit is %d", ErrBad, records, maxCall)
	}
	return records, files, nil
}

// store writes the records of calls. After an error the database has none of them.
func (w *writer) store(calls []call) error {
	pairs, created, err := w.encode(calls)
	if err == nil && len(pairs) > 0 {
		err = w.write(pairs)
	}

	if err != nil {
		for _, h := range created {
			os.Remove(valuePath(w.cfg.Dir, h)) // if this fails, the next Open removes it
		}
	}
	return err
}

// encode returns the records of calls. It creates the files of long values and returns their
// hashes.
func (w *writer) encode(calls []call) (pairs []pair, created []sum, err error) {
	pairs = make([]pair, 0, len(calls))
	for _, c := range calls {
		for _, r := range c.records {
			p := pair{key: keyOf(r.Kind, r.ID)}
			form, contents := byte(formValue), r.Value
			if len(r.Value) > w.cfg.FileBytes {
				h := sum(sha256.Sum256(r.Value))
				if w.files[h] == 0 && !slices.Contains(created, h) {
					created = append(created, h)
					if err := writeValue(w.cfg.Dir, h, r.Value); err != nil {
						return nil, created, err
					}
				}
				form, contents = formFile, fileOf(h, len(r.Value))
			}

			if r.Value != nil {
				p.record = newRecord(p.key, form, contents)
			}
			pairs = append(pairs, p)
		}
	}
	return pairs, created, syncValues(w.cfg.Dir, created)
}

// write stores pairs in one transaction, and removes the value files that no record refers to any
// more.
func (w *writer) write(pairs []pair) error {
	if err := fulldisk.Check(w.cfg.Dir); err != nil {
		return err
	}

	var t *tally
	err := guarded(func() error {
		ended := make(chan struct{})
		defer close(ended)
		return w.db.Update(func(tx *bbolt.Tx) (err error) {
			w.last.Store(&lastWrite{tx.ID(), ended})
			t, err = writePairs(tx, w.head, pairs)
			return err
		})
	})

	if err != nil && !w.unchanged() {
		return syncError{err} // the records are there although the write failed
	}
	if err != nil {
		return markSync(err)
	}

	w.head = t.head
	for f, d := range t.files {
		w.files[f] += d
		if w.files[f] == 0 {
			delete(w.files, f)
			w.view.Lock()
			os.Remove(valuePath(w.cfg.Dir, f))
			w.view.Unlock()
		}
	}

	w.measure()
	w.touched(t.written)
	return nil
}

// unchanged reports whether the database is as it was before a failed write.
func (w *writer) unchanged() bool {
	var h head
	err := guarded(func() error {
		return w.db.View(func(tx *bbolt.Tx) (err error) {
			h, err = parseHead(tx.Bucket(aboutBucket).Get(headKey))
			return err
		})
	})
	return err == nil && h == w.head
}

// measure updates the size of the database and of its free pages.
func (w *writer) measure() {
	w.db.View(func(tx *bbolt.Tx) error {
		w.bytes = tx.Size()
		return nil
	})

	s := w.db.Stats()
	w.spare = int64(s.FreePageN+s.PendingPageN) * int64(w.db.Info().PageSize)
	w.spareBytes.Store(w.spare)
	w.usedBytes.Store(w.bytes - w.spare)
}
