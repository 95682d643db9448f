package stream

import (
	"context"
	"errors"
	"io"
)

// An offer is a stream that its task may never read. No task holds it. Its writer does, through
// Watch, and sends more only when the task has read what it got.

// ErrNoOffer means that nobody offers a stream with that name any more.
var ErrNoOffer = errors.New("standard input is no longer offered")

// Progress says what has become of an offer.
type Progress struct {
	Opened    bool  `json:"opened"`     // a worker has given it to a task
	ReadBytes int64 `json:"read_bytes"` // the most that any attempt has read
}

// Watch makes a stream an offer, and holds it. It calls report at once and after each change, until
// ctx ends or report fails.
func (s *Store) Watch(ctx context.Context, name string, report func(Progress) error) error {
	st, err := s.holdOffer(name)
	if err != nil {
		return err
	}
	defer s.Release(name)

	stop := context.AfterFunc(ctx, func() { s.wake(st) })
	defer stop()

	for known := s.ProgressOf(name); ; {
		if err := report(known); err != nil {
			return err
		}
		if known, err = s.awaitChange(ctx, st, known); err != nil {
			return err
		}
	}
}

func (s *Store) holdOffer(name string) (*stream, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	st, err := s.getLocked(name)
	if err == nil {
		st.tasks++
		st.isOffer = true
	}
	return st, err
}

func (s *Store) awaitChange(ctx context.Context, st *stream, known Progress) (Progress, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for st.progress == known {
		switch {
		case ctx.Err() != nil:
			return known, context.Cause(ctx)
		case s.closed:
			return known, ErrBroken
		}
		st.changed.Wait()
	}
	return st.progress, nil
}

// ProgressOf returns the progress of an offer, or the zero value if there is none.
func (s *Store) ProgressOf(name string) Progress {
	s.mu.Lock()
	defer s.mu.Unlock()

	if st := s.streams[name]; st != nil {
		return st.progress
	}
	return Progress{}
}

// OpenOffer is like Open, for an offer.
func (s *Store) OpenOffer(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := s.ReportRead(name, 0); err != nil {
		return nil, err
	}
	return s.Open(ctx, name)
}

// ReportRead records how much of an offer an attempt has read.
func (s *Store) ReportRead(name string, readBytes int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	st := s.streams[name]
	if st == nil || !st.isOffer {
		return ErrNoOffer
	}

	st.progress = Progress{Opened: true, ReadBytes: max(st.progress.ReadBytes, readBytes)}
	st.changed.Broadcast()
	return nil
}
