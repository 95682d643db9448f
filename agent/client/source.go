package client

import (
	"context"
	"io"
	"sync/atomic"
)

// source wraps the caller's reader during an upload, and records its error. net/http would report
// that error as if the connection had broken.
type source struct {
	r   io.Reader
	err atomic.Pointer[error] // net/http may still read after the request has ended
}

func (s *source) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	if err != nil && err != io.EOF {
		s.err.CompareAndSwap(nil, &err)
	}
	return n, err
}

// blame returns the reader's error if the reader made the request fail, and otherwise requestErr.
func (s *source) blame(ctx context.Context, requestErr error) error {
	if own := s.err.Load(); own != nil && requestErr != nil && ctx.Err() == nil {
		return *own
	}
	return requestErr
}
