package transfer

import (
	"io"
	"os"
	"time"
)

// A terminal sends ^C to all programs in a pipeline. The writer of a pipe may therefore exit before
// its reader has noticed the signal, and the reader would mistake truncated input for the whole.

const (
	// maxEndDelay is how long a signal may lag behind the end of a pipe.
	maxEndDelay = 100 * time.Millisecond
	// endDelayDivisor limits the delay to a fraction of the time since the start, so that short
	// pipelines stay fast.
	endDelayDivisor = 4
)

// WithLateEnd returns a reader that reports the end of r only after a signal has had time to arrive. It returns
// a regular file or a device unchanged.
func WithLateEnd(r io.Reader) io.Reader {
	if f, isFile := r.(*os.File); isFile && !isPipe(f) {
		return r
	}
	return &lateEndReader{from: r, begun: time.Now()}
}

// isPipe reports whether f is a pipe from another program. Sockets count too, because some shells
// use them for pipes.
func isPipe(f *os.File) bool {
	st, err := f.Stat()
	return err == nil && st.Mode()&(os.ModeNamedPipe|os.ModeSocket) != 0
}

type lateEndReader struct {
	from     io.Reader
	begun    time.Time
	hasEnded bool
}

func (r *lateEndReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	if err == io.EOF && !r.hasEnded {
		r.hasEnded = true
		time.Sleep(min(time.Since(r.begun)/endDelayDivisor, maxEndDelay))
	}
	return n, err
}
