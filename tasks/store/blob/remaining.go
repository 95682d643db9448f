package blob

import (
	"bytes"
	"io"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// maxReadAhead is how much of a blob of unknown size is read into memory on a full disk, to find
// out how much space it needs.
const maxReadAhead = 16 << 20

// Sized returns a reader that tells Put and Take the size of its data. On a full disk, they then
// ask Config.MakeRoom for exactly the space that they need. A size below 1 means that it
// is unknown.
func Sized(r io.Reader, size int64) io.Reader { return &putReader{r: r, size: size} }

// putReader reads the data of Put, and finds out how much of it remains.
type putReader struct {
	r     io.Reader
	size  int64 // the announced size; below 1 if it is unknown
	read  int64 // bytes that Read has returned
	ahead bytes.Buffer
	err   error // the error from r, returned after the bytes in ahead
}

func newPutReader(r io.Reader) *putReader {
	if p, isSized := r.(*putReader); isSized {
		return p
	}
	return &putReader{r: r, size: fsutil.SizeOf(r)}
}

func (p *putReader) Read(b []byte) (n int, err error) {
	switch {
	case p.ahead.Len() > 0:
		n, _ = p.ahead.Read(b) // fails only if it is empty
	case p.err != nil:
		err = p.err
	default:
		n, err = p.r.Read(b)
		p.err = err
	}
	p.read += int64(n)
	return n, err
}

// remaining returns how many bytes Read has yet to return, if that can be known.
func (p *putReader) remaining() (n int64, known bool) {
	if p.size > 0 && p.read <= p.size {
		return p.size - p.read, true
	}

	if p.err == nil {
		_, p.err = io.CopyN(&p.ahead, p.r, maxReadAhead-int64(p.ahead.Len()))
	}
	return int64(p.ahead.Len()), p.err == io.EOF
}
