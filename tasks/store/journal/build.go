package journal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/bbolt"
)

// lockWait is how long openDB waits for another process that has the database open.
const lockWait = time.Second

// openDB opens a database that has been verified, or is empty. No freelist is stored, so bbolt
// finds the free pages when it opens the file.
func openDB(path string, readOnly bool) (*bbolt.DB, error) {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{
		Timeout:        lockWait,
		FreelistType:   bbolt.FreelistMapType,
		NoFreelistSync: true,
		ReadOnly:       readOnly,
	})
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	return db, nil
}

// builder writes a new database, in transactions of about buildBytes.
type builder struct {
	head  head // the totals for the records written so far
	db    *bbolt.DB
	batch []pair // the records of the next transaction
	bytes int    // the size of batch
}

// pair is a key with its encoded record.
type pair struct {
	key    key
	record []byte // nil deletes the record
}

// buildBytes is how many bytes a builder writes at a time.
const buildBytes = 4 << 20

// createDB creates a database at path, replacing any incomplete one, and calls fill to write the
// records. It syncs only once, at the end.
func createDB(path string, fill func(db *bbolt.DB) error) error {
	if err := os.RemoveAll(path); err != nil {
		return err
	}

	db, err := openDB(path, false)
	if err != nil {
		return err
	}

	db.NoSync = true
	if err = fill(db); err == nil {
		err = db.Sync()
	}
	return errors.Join(err, db.Close())
}

// build creates or replaces the database in dir. fill passes the records to the builder, and the
// last record for each key wins. The database appears only when it is complete and synced.
func build(dir, node string, fill func(b *builder) error) (head, error) {
	path := filepath.Join(dir, dbFile)
	tmp := path + tmpSuffix
	b := &builder{head: head{node: node}}
	err := createDB(tmp, func(db *bbolt.DB) error {
		b.db = db
		if err := fill(b); err != nil {
			return err
		}
		return b.flush()
	})

	if err == nil {
		err = place(tmp, path)
	}
	if err != nil {
		os.Remove(tmp)
	}
	return b.head, err
}

// put adds a record, or deletes it if record is nil.
func (b *builder) put(k key, record []byte) error {
	b.batch = append(b.batch, pair{k, record})
	b.bytes += keySize + len(record)
	if b.bytes < buildBytes {
		return nil
	}
	return b.flush()
}

// flush writes the batch in one transaction.
func (b *builder) flush() error {
	err := b.db.Update(func(tx *bbolt.Tx) error {
		t, err := writePairs(tx, b.head, b.batch)
		if err == nil {
			b.head = t.head
		}
		return err
	})

	clear(b.batch)
	b.batch = b.batch[:0]
	b.bytes = 0
	return err
}

// tally counts records, and their references to value files. In the result of writePairs, head is the new total of
// the database, while files and written cover only that call.
type tally struct {
	head
	files   map[sum]int // how many records refer to each value file
	written int         // the bytes that writePairs wrote
}

// add counts a record: n is 1 for a record that is added, and -1 for one that is removed.
func (t *tally) add(r *record, n int) {
	t.count += uint64(n) // adding -1 wraps around, and so subtracts 1
	t.sums += uint64(n) * uint64(r.sum)
	if r.form == formFile {
		f, _ := r.file()
		t.files[f] += n
	}
}

// writePairs writes pairs and the updated head. h is the head before the write.
func writePairs(tx *bbolt.Tx, h head, pairs []pair) (*tally, error) {
	about, err := tx.CreateBucketIfNotExists(aboutBucket)
	if err != nil {
		return nil, err
	}

	records, err := tx.CreateBucketIfNotExists(recordsBucket)
	if err != nil {
		return nil, err
	}
	records.FillPercent = 0.9 // dense pages, because most new ids are higher than all others

	t := &tally{head: h, files: make(map[sum]int)}
	for i := range pairs {
		k := pairs[i].key
		value := pairs[i].record
		t.written += int(recordCost) + len(value)

		if old := records.Get(k[:]); old != nil {
			r, err := parseRecord(k[:], old)
			if err != nil {
				return nil, err
			}
			t.add(&r, -1)
		}

		if value == nil {
			err = records.Delete(k[:])
		} else {
			var r record
			if r, err = parseRecord(k[:], value); err == nil {
				t.add(&r, 1)
				err = records.Put(k[:], value)
			}
		}
		if err != nil {
			return nil, err
		}
	}

	return t, about.Put(headKey, t.head.marshal())
}
