package filetree

import "io"

// Sections returns the offsets at which the heads and the contents of a tree end, in ascending order. It stops after
// limit offsets, and at the first entry that is not valid. So it returns no offsets for data that is not a tree.
//
// A caller that cuts a tree at these offsets gets the same pieces for a file, whatever its name and time are.
func Sections(from io.Reader, limit int) (ends []int64) {
	counted := &countingReader{r: from}
	r := NewReader(counted)

	for len(ends) < limit {
		if _, _, err := r.Next(); err != nil {
			break
		}

		headEnd := counted.n - int64(r.r.Buffered())
		ends = append(ends, headEnd)

		contentEnd := headEnd + r.left // negative after an overflow
		if contentEnd > headEnd {
			ends = append(ends, contentEnd)
		}
	}
	return ends[:min(len(ends), limit)]
}

// countingReader counts the bytes that were read.
type countingReader struct {
	r io.Reader
	n int64
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.n += int64(n)
	return n, err
}
