package journal

import (
	"bytes"
	"path/filepath"
	"sync"

	"go.etcd.io/bbolt"
)

// Snapshot copies the journal, as it is at one moment, to the new directory dir. That moment is
// after all earlier calls of Write and Try. Snapshot calls atMoment before any later record is
// stored, so that function must be quick. marks are small extra records that are added only to the
// copy.
//
// Value files are hard-linked if possible. A write that enlarges the database or removes a value
// file waits until the copy is done.
func (j *Journal) Snapshot(dir string, atMoment func() error, marks ...Record) error {
	if err := MakeDirs(filepath.Join(dir, valuesDir)); err != nil {
		return err
	}

	resume, err := j.pauseWriter()
	defer resume()
	if err != nil {
		return err
	}

	defer j.touched(maxMapped)
	return j.read(func(records *bbolt.Bucket) error {
		if err := atMoment(); err != nil {
			return err
		}

		resume()
		return j.copyRecords(records, dir, marks)
	})
}

// pauseWriter blocks the writer goroutine between two transactions. The caller must call resume, even after an error.
func (j *Journal) pauseWriter() (resume func(), err error) {
	paused := make(chan error)
	resumed := make(chan struct{})
	j.Try(func(err error) {
		paused <- err
		<-resumed
	})
	return sync.OnceFunc(func() { close(resumed) }), <-paused
}

// copyRecords writes marks and all records to a new journal in dir. It builds a new database
// instead of copying the file, whose free pages still contain deleted records.
func (j *Journal) copyRecords(records *bbolt.Bucket, dir string, marks []Record) error {
	copied := tally{files: map[sum]int{}}
	_, err := build(dir, j.cfg.Node, func(b *builder) error {
		for _, mark := range marks {
			k := keyOf(mark.Kind, mark.ID)
			if err := b.put(k, newRecord(k, formValue, mark.Value)); err != nil {
				return err
			}
		}

		return records.ForEach(func(k, stored []byte) error {
			r, err := parseRecord(k, stored)
			if err != nil {
				return err
			}

			copied.add(&r, 1)
			return b.put(key(k), bytes.Clone(stored))
		})
	})
	if err != nil {
		return err
	}

	for h := range copied.files {
		if err := link(valuePath(j.dir, h), valuePath(dir, h)); err != nil {
			return err
		}
	}
	return finish(dir, j.cfg.Node, copied.files)
}
