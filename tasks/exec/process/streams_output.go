package process

import "io"

// output passes on a stream of the program and counts its bytes. It belongs to the goroutine
// that copies the stream.
type output struct {
	w       io.Writer // nil if the output is discarded, or after a failed write
	written int64     // bytes written by the program
	limit   int64     // the most bytes that are passed on; 0: no limit
	cut     bool      // the program wrote more than the limit
}

// Write never fails: after an error of w the stream is only drained, so that the program does
// not block, or die of SIGPIPE.
func (o *output) Write(b []byte) (int, error) {
	n := len(b)
	o.written += int64(n)
	if o.w == nil {
		return n, nil
	}

	if o.limit > 0 && o.written > o.limit {
		o.cut = true
		excess := o.written - o.limit
		b = b[:max(int64(n)-excess, 0)]
	}

	if len(b) > 0 {
		if _, err := o.w.Write(b); err != nil {
			o.w = nil
		}
	}
	return n, nil
}
