package output

// A task's result keeps this many of the first and the last bytes of each stream.
const (
	MaxHeadBytes = 64 << 10
	MaxTailBytes = 960 << 10
)

// headTail holds the first and the last bytes of one stream.
type headTail struct {
	head       []byte
	tail       []byte // a ring buffer once it reaches MaxTailBytes
	oldest     int    // index of the ring's oldest byte
	cut        int64  // bytes dropped between head and tail
	dropped    int64  // the part of cut that the worker has dropped
	headClosed bool   // the bytes after head were lost, so head must not grow
}

// skip counts n bytes that were lost.
func (s *headTail) skip(n uint64) {
	if len(s.tail) == 0 {
		s.headClosed = true
	}
	s.cut += int64(n)
}

// add appends output.
func (s *headTail) add(b []byte) {
	if n := min(len(b), MaxHeadBytes-len(s.head)); n > 0 && !s.headClosed {
		s.head = append(s.head, b[:n]...)
		b = b[n:]
	}

	// Only the end of a large write fits into the tail.
	if n := len(b) - MaxTailBytes; n > 0 {
		s.cut += int64(n)
		b = b[n:]
	}
	if n := min(len(b), MaxTailBytes-len(s.tail)); n > 0 {
		if size := len(s.tail) + n; size > cap(s.tail) { // append would grow it in small steps
			s.tail = append(make([]byte, 0, min(3*size, MaxTailBytes)), s.tail...)
		}
		s.tail = append(s.tail, b[:n]...)
		b = b[n:]
	}

	// The tail is full, so new bytes replace the oldest.
	for len(b) > 0 {
		n := copy(s.tail[s.oldest:], b)
		s.oldest = (s.oldest + n) % len(s.tail)
		s.cut += int64(n)
		b = b[n:]
	}
}

// bytes returns head and tail joined, and the number of bytes cut between them.
func (s *headTail) bytes() ([]byte, int64) {
	if len(s.tail) == 0 {
		return s.head, s.cut
	}

	b := make([]byte, 0, len(s.head)+len(s.tail))
	b = append(b, s.head...)
	b = append(b, s.tail[s.oldest:]...)
	return append(b, s.tail[:s.oldest]...), s.cut
}
