package journal

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"
)

// retryInterval is the time between two checks whether there is disk space again.
const retryInterval = time.Second

// call is one call of Write or Try.
type call struct {
	records []Record
	done    func(error)
	must    bool      // a call of Write, which must not be rejected for lack of space
	triedAt time.Time // when Try was called
}

// Write stores records that must not be lost. It never blocks. The records stay in memory until they
// are on disk, also while the disk is full. The journal stores them in the order of the calls of Write
// and Try, and then calls done with nil. If it can never store them, it calls done with an error:
// ErrFailed, ErrBad, or ErrClosed if the journal was closed before there was space.
//
// The journal stores either all records of a call or none. done must not block, because the writer
// goroutine calls it. After Close, a separate goroutine calls done.
func (j *Journal) Write(done func(error), rs ...Record) {
	j.WriteLater(done, rs...)
	j.Flush()
}

// WriteLater queues records like Write, but doesn't start storing them, so that they can share the
// syncs of a later call. They are stored with the next Write or Try, or by Flush or Close.
func (j *Journal) WriteLater(done func(error), rs ...Record) {
	j.add(call{records: rs, done: done, must: true})
}

// Flush starts storing the records that WriteLater has queued. It never blocks.
func (j *Journal) Flush() { j.signal() }

// Try stores records that may be rejected. It works like Write, except that if there is no space
// for them now, the journal discards them and calls done with ErrFull.
func (j *Journal) Try(done func(error), rs ...Record) {
	j.add(call{records: rs, done: done, triedAt: time.Now()})
	j.Flush()
}

func (j *Journal) add(c call) {
	j.mu.Lock()
	closing := j.closing
	if !closing {
		j.queue = append(j.queue, c)
	}
	j.mu.Unlock()

	if closing {
		go c.done(ErrClosed)
	}
}

func (j *Journal) signal() {
	select {
	case j.wake <- struct{}{}:
	default:
	}
}

// writer is the state of the writer goroutine.
type writer struct {
	*Journal
	head  head
	files map[sum]int // how many records refer to each value file
	spare int64       // bytes of free pages in the database
	bytes int64       // bytes of all its pages
	todo  []call      // taken from the queue, in order

	lingering lingering

	failed    error     // wraps ErrFailed once the writer has given up
	full      error     // wraps ErrFull if the last write failed for lack of space
	low       error     // wraps ErrFull while less than MinFree is free, so that Try fails
	rejecting bool      // the log has reported that records are being rejected
	nextCheck time.Time // when to check the space again
	shrunk    time.Time // when shrink last ran

	closeErr error // result of Close, which reads it after ended is closed
}

// run is the writer goroutine.
func (j *Journal) run() {
	defer close(j.ended)
	w := &j.writer

	for {
		closing := w.receive()
		limit := int64(maxGroup)
		if w.lacksSpace() && (closing || !time.Now().Before(w.nextCheck)) {
			w.space()
			w.full = nil
			limit = 1 // begin with a single call, which needs the least space
		}

		for len(w.todo) > 0 && w.full == nil && w.failed == nil {
			w.commit(limit)
			w.shrink()
			limit = maxGroup
		}

		if err := cmp.Or(w.failed, w.full); err != nil {
			w.reject(err, w.failed != nil)
		} else {
			w.logRejecting()
		}

		if closing {
			w.end()
			return
		}
	}
}

// lacksSpace reports whether the writer must check the space from time to time.
func (w *writer) lacksSpace() bool { return w.failed == nil && (w.full != nil || w.low != nil) }

// receive moves the queue to todo. It blocks until there is something to do.
func (w *writer) receive() (closing bool) {
	received := false
	for {
		w.mu.Lock()
		received = received || len(w.queue) > 0
		w.todo = append(w.todo, w.queue...)
		clear(w.queue)
		w.queue = w.queue[:0]
		closing = w.closing
		w.mu.Unlock()

		var timeout <-chan time.Time
		switch {
		case closing:
			return true
		case received:
			left := w.lingering.timeLeft(w.todo)
			if left <= 0 {
				return false
			}
			timeout = time.After(left)
		case w.lacksSpace():
			timeout = time.After(time.Until(w.nextCheck))
		}

		select {
		case <-w.wake:
		case <-timeout:
			return false
		}
	}
}

// end rejects the calls for which there was no space, and closes the database.
func (w *writer) end() {
	var err error
	if len(w.todo) > 0 {
		err = fmt.Errorf("%w before these records were stored: %w", ErrClosed, w.full)
		w.reject(err, true)
	}
	w.closeErr = cmp.Or(err, w.failed)

	w.view.Lock()
	w.db.Close() // an error loses nothing, because all records are synced
	w.view.Unlock()
}

// reject fails the pending calls of Try with err. If withWrites is true, it also fails the pending
// calls of Write.
func (w *writer) reject(err error, withWrites bool) {
	w.todo = slices.DeleteFunc(w.todo, func(c call) bool {
		rejected := withWrites || !c.must
		if rejected {
			c.done(err)
		}
		return rejected
	})
}

// logRejecting logs when the journal starts or stops rejecting records.
func (w *writer) logRejecting() {
	err := cmp.Or(w.failed, w.full, w.low)
	if err != nil && !w.rejecting {
		level := slog.LevelWarn
		if w.failed != nil {
			level = slog.LevelError
		}
		w.cfg.log().Log(context.Background(), level, "journal: rejecting new records", "dir", w.cfg.Dir, "error", err)
	} else if err == nil && w.rejecting {
		w.cfg.log().Info("journal: accepting records again", "dir", w.cfg.Dir)
	}
	w.rejecting = err != nil
}

// fail handles an error of writing: either the disk is full, or the writer gives up.
func (w *writer) fail(err error) {
	if temporary(err) {
		w.full = fmt.Errorf("%w: %w; hint: free some space on the disk that contains %s", ErrFull, err, w.cfg.Dir)
		w.nextCheck = time.Now().Add(retryInterval)
	} else if w.failed == nil {
		w.failed = fmt.Errorf("%w: %w; note: stored records are safe, but no more can be added; hint: check the disk, then restart the agent", ErrFailed, err)
	}
	w.logRejecting()
}

// space returns how many bytes Try may add to the database, and to value files. While there is too
// little, it checks the disk at most once per retryInterval.
func (w *writer) space() (records, files int64) {
	if w.cfg.MinFree == 0 {
		return math.MaxInt64, math.MaxInt64
	}
	if w.low != nil && time.Now().Before(w.nextCheck) {
		return 0, 0
	}

	files = min(FreeBytes(w.cfg.Dir), math.MaxInt64-w.spare) - w.cfg.MinFree
	records = files + w.spare
	w.setLow(records < 0, files)
	return max(records, 0), files
}

// setLow records whether Try must fail for lack of space. files is the free disk space minus
// Config.MinFree.
func (w *writer) setLow(low bool, files int64) {
	w.low = nil
	if low {
		w.low = fmt.Errorf("%w: %s has %d bytes free, and %d are reserved for running tasks; hint: free some space on that disk",
			ErrFull, w.cfg.Dir, files+w.cfg.MinFree, w.cfg.MinFree)
	}

	w.nextCheck = time.Now().Add(retryInterval)
	w.logRejecting()
}
