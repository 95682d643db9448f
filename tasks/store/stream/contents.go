package stream

// headBytes is how much of a stream's beginning is kept in memory instead of in the file. That way
// terminal input, which may include passwords, doesn't reach the disk.
const headBytes = 1 << 20

// fillHead appends as much of b as fits to the in-memory head of the stream, and returns the rest,
// which goes into the file.
func (w *writer) fillHead(b []byte) (rest []byte) {
	w.s.mu.Lock()
	defer w.s.mu.Unlock()

	n := min(len(b), headBytes-len(w.st.head))
	w.st.head = append(w.st.head, b[:n]...)
	return b[n:]
}

// store writes b after the end of the stream. It leaves updating the stream's size to the caller.
func (w *writer) store(b []byte) error {
	rest := w.fillHead(b)
	_, err := w.st.file.WriteAt(rest, max(0, w.st.size-headBytes))
	return err
}

// readAtLocked reads from the head or from the file, so it may not fill p.
func (st *stream) readAtLocked(p []byte, at int64) (int, error) {
	if at < headBytes {
		return copy(p, st.head[at:]), nil
	}
	return st.file.ReadAt(p, at-headBytes)
}
