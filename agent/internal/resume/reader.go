package resume

import "io"

// Reader reads one content through as many requests as it needs. All fields are required.
type Reader struct {
	// Body is the answer to the first request. Read replaces it after a break.
	Body io.ReadCloser
	// Open requests the content from an offset on. Read returns its error without a retry.
	Open func(offset int64) (io.ReadCloser, error)
	// BackOff is called after a read fails. It should wait and return nil to make the Reader try
	// again, or return the error that Read should report.
	BackOff func(failure error) error
	// Progress is called when new bytes have arrived.
	Progress func()

	offset int64 // of the next byte
}

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (int, error) {
	for {
		n, err := r.Body.Read(p)
		r.offset += int64(n)
		if n > 0 {
			r.Progress()
		}

		if err == nil || err == io.EOF {
			return n, err
		}
		if n > 0 { // the next Read gets the error again
			return n, nil
		}

		if err := r.reconnect(err); err != nil {
			return 0, err
		}
	}
}

// reconnect continues after a break, or returns the error that ends the reading.
func (r *Reader) reconnect(failure error) error {
	if err := r.BackOff(failure); err != nil {
		return err
	}
	r.Body.Close()

	body, err := r.Open(r.offset)
	if err != nil {
		return err
	}
	r.Body = body
	return nil
}

// Close ends the present request.
func (r *Reader) Close() error { return r.Body.Close() }
