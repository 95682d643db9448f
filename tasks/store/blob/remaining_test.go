package blob

import (
	"io"
	"testing"
)

func TestRemainingBytesOfPut(t *testing.T) {
	const large = 2 * maxReadAhead
	for _, c := range []struct {
		name            string
		size, announced int64
		known           bool
	}{
		{"announced", large, large, true},
		{"the end is near", 1000, 0, true},
		{"more than announced", 1000, 5, true},
		{"the end is far", large, 0, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := newPutReader(Sized(io.LimitReader(endless{}, c.size), c.announced))
			io.CopyN(io.Discard, p, 10)
			if n, known := p.remaining(); known != c.known || known && n != c.size-10 {
				t.Errorf("remaining = %d, %t; want %d, %t", n, known, c.size-10, c.known)
			}
			if n, err := io.Copy(io.Discard, p); n != c.size-10 || err != nil {
				t.Errorf("then %d bytes follow, %v; want %d", n, err, c.size-10)
			}
		})
	}
}
