// Package stream stores the standard input of a task that starts before its input is complete.
//
// The writer chooses a stream's name. The whole stream is kept, in memory and in a file, until no
// task needs it, so that each attempt can read it from the beginning. The writer blocks while it is
// far ahead of all readers.
package stream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"
)

// ErrBroken is the error of reading a stream whose writer did not finish.
var ErrBroken = errors.New("standard input was interrupted")

const (
	// maxAhead is how many bytes the writer may be ahead of the reader that has read the most.
	maxAhead = 16 << 20
	// startTimeout is how long a reader waits for the writer to begin, and how long a stream is
	// kept while no task holds it yet.
	startTimeout = time.Minute
	bufBytes     = 64 << 10
)

// Store keeps streams in a directory. It is safe for concurrent use.
type Store struct {
	dir string // constant

	// mu guards the fields below, and those of the streams.
	mu      sync.Mutex
	closed  bool
	streams map[string]*stream
}

// stream is one stream of a Store.
type stream struct {
	changed *sync.Cond // on Store.mu; wakes the writer and the readers
	head    []byte     // the first headBytes; file has the rest
	file    *os.File   // nil until the writer begins
	size    int64      // bytes written; only the writer changes it
	read    int64      // the position of the reader that has read the most
	ended   bool       // nothing more is written
	err     error      // why the writer did not finish
	tasks   int        // the number of holds by tasks that may read the stream

	isOffer  bool // see offer.go
	progress Progress
}

// Open returns a Store that keeps its files in dir, and removes whatever is there. The directory is
// created only by Write, so that an agent can start on a full disk.
func Open(dir string) (*Store, error) {
	return &Store{dir: dir, streams: map[string]*stream{}}, os.RemoveAll(dir)
}

// Close drops all streams. Readers of an unfinished stream get an error, and its Write stops and
// returns nil.
func (s *Store) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	for name := range s.streams {
		s.dropLocked(name)
	}
	return os.RemoveAll(s.dir)
}

// getLocked returns the stream of a name, and creates it if needed.
func (s *Store) getLocked(name string) (*stream, error) {
	if s.closed {
		return nil, ErrBroken
	}

	st := s.streams[name]
	if st == nil {
		st = &stream{changed: sync.NewCond(&s.mu)}
		s.streams[name] = st
		s.expireLater(name, st)
	}
	return st, nil
}

// expireLater drops a new stream if no task holds it after startTimeout. It keeps waiting while the
// stream is being written.
func (s *Store) expireLater(name string, st *stream) {
	time.AfterFunc(startTimeout, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		switch {
		case s.streams[name] != st || st.tasks > 0:
		case st.file != nil && !st.ended: // the submission may still wait for workers
			s.expireLater(name, st)
		default:
			s.dropLocked(name)
		}
	})
}

func (s *Store) dropLocked(name string) {
	st := s.streams[name]
	delete(s.streams, name)

	if !st.ended {
		st.ended = true
		st.err = ErrBroken
	}
	if st.file != nil {
		st.file.Close()
	}
	st.changed.Broadcast()
}

// wake makes the writer and the readers of a stream check their contexts. They do so while they
// hold the lock, so wake needs it too: otherwise it could run just before one of them waits.
func (s *Store) wake(st *stream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	st.changed.Broadcast()
}

// Hold keeps a stream for a task, until Release.
func (s *Store) Hold(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if st, err := s.getLocked(name); err == nil { // otherwise the agent is closing
		st.tasks++
	}
}

// Release ends one Hold. The last Release drops the stream, and then Write returns.
func (s *Store) Release(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if st := s.streams[name]; st != nil {
		st.tasks--
		if st.tasks <= 0 {
			s.dropLocked(name)
		}
	}
}

// Has reports whether there is a stream of that name, other than an offer.
func (s *Store) Has(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.streams[name]
	return st != nil && !st.isOffer
}

// begin returns a stream with a new file, for its only writer.
func (s *Store) begin(name string) (*stream, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	st, err := s.getLocked(name)
	if err != nil {
		return nil, err
	}
	if st.file != nil {
		return nil, fmt.Errorf("stream %s already has a writer", name)
	}

	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return nil, err
	}
	st.file, err = os.CreateTemp(s.dir, "")
	if err != nil {
		return nil, err
	}
	os.Remove(st.file.Name()) // fails on Windows, where Close removes it with the directory
	return st, nil
}

// Write copies r into a stream, until r ends or no task needs the stream any more. A stream can
// be written only once.
func (s *Store) Write(ctx context.Context, name string, r io.Reader) error {
	st, err := s.begin(name)
	if err != nil {
		return err
	}

	stop := context.AfterFunc(ctx, func() { s.wake(st) })
	defer stop()

	// The struct hides a WriteTo of r, which could write more than maxAhead at once.
	_, err = io.CopyBuffer(&writer{ctx: ctx, s: s, st: st}, struct{ io.Reader }{r}, make([]byte, bufBytes))

	s.mu.Lock()
	defer s.mu.Unlock()
	if st.ended { // no task needs it
		return nil
	}

	st.ended = true
	if err != nil {
		st.err = fmt.Errorf("%w: %w", ErrBroken, err)
	}
	st.changed.Broadcast()
	return err
}

// writer appends to a stream.
type writer struct {
	ctx context.Context
	s   *Store
	st  *stream
}

func (w *writer) Write(b []byte) (int, error) {
	if err := w.waitForReaders(); err != nil {
		return 0, err
	}
	if err := w.store(b); err != nil {
		return 0, err
	}

	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	w.st.size += int64(len(b))
	w.st.changed.Broadcast()
	return len(b), nil
}

// waitForReaders blocks while the writer is too far ahead.
func (w *writer) waitForReaders() error {
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	for !w.st.ended && w.st.size-w.st.read > maxAhead {
		if w.ctx.Err() != nil {
			return context.Cause(w.ctx)
		}
		w.st.changed.Wait()
	}

	if w.st.ended {
		return ErrBroken
	}
	return nil
}

// Open returns a reader of the stream from its beginning. Its Read blocks until there is more
// data, or ctx ends.
func (s *Store) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.streams[name]
	if st == nil {
		return nil, fmt.Errorf("%w: the agent no longer has it", ErrBroken)
	}

	ctx, cancel := context.WithCancelCause(ctx)
	context.AfterFunc(ctx, func() { s.wake(st) })
	return &reader{ctx: ctx, cancel: cancel, s: s, st: st}, nil
}

type reader struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
	s      *Store
	st     *stream
	at     int64
}

// Close ends a blocked Read.
func (r *reader) Close() error {
	r.cancel(os.ErrClosed)
	return nil
}

// Read returns the data that is available, and blocks while there is none.
func (r *reader) Read(p []byte) (int, error) {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	st := r.st

	var deadline time.Time // for the writer to begin
	if st.file == nil {
		deadline = time.Now().Add(startTimeout)
		timer := time.AfterFunc(startTimeout, func() { r.s.wake(st) })
		defer timer.Stop()
	}
	for r.at == st.size && !st.ended && r.ctx.Err() == nil {
		if st.file == nil && !time.Now().Before(deadline) {
			return 0, fmt.Errorf("%w: no client is sending it", ErrBroken)
		}
		st.changed.Wait()
	}

	switch {
	case r.ctx.Err() != nil:
		return 0, context.Cause(r.ctx)
	case r.at < st.size:
		n, err := st.readAtLocked(p[:min(int64(len(p)), st.size-r.at)], r.at)
		if n > 0 {
			err = nil
		}

		r.at += int64(n)
		if r.at > st.read {
			st.read = r.at
			st.changed.Broadcast()
		}
		return n, err
	case st.err != nil:
		return 0, st.err
	}
	return 0, io.EOF
}
