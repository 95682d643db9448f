package follow

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"io"
	"os"
	"sync"
	"sync/atomic"
)

// maxSpoolBytes is how much of each spool stays in memory. A spool of up to maxUnspilledBytes, such as the output for a block
// of -pipe, needs no file while all of these have less than maxSharedBytes.
const (
	maxSpoolBytes     = 256 << 10
	maxUnspilledBytes = 2 << 20
	maxSharedBytes    = 32 << 20
)

var (
	sharedBytes   atomic.Int64
	sharedBuffers = sync.Pool{New: func() any { return new([maxUnspilledBytes]byte) }}
)

// Spool stores records in order: the output of a task, or the values of a source. The last records are in memory, earlier
// ones in a temporary file. If no file can be written, all stay in memory. The zero spool is empty.
type Spool struct {
	Count int      // of the records
	mem   []byte   // records: twice the length, plus 1 for standard error, and the bytes
	file  *os.File // nil: all are in memory
	size  int64    // of the records in the file
	full  bool     // no file could be made or written

	shared *[maxUnspilledBytes]byte // has mem, or is nil
}

// Add appends output to stdout or stderr.
func (s *Spool) Add(stream string, data []byte) {
	s.Count++
	s.mem = binary.AppendUvarint(s.mem, uint64(2*len(data)+StreamIndex(stream)))
	s.mem = append(s.mem, data...)
	if len(s.mem) > maxSpoolBytes && !s.full && !s.fitsSharedBuffer() {
		s.full = s.spill() != nil
	}
}

// fitsSharedBuffer moves the records to such a buffer if there is one, and reports whether that has room for more.
func (s *Spool) fitsSharedBuffer() bool {
	if len(s.mem) > maxUnspilledBytes-maxSpoolBytes {
		return false
	}

	if s.shared == nil && sharedBytes.Load() < maxSharedBytes {
		sharedBytes.Add(maxUnspilledBytes)
		s.shared = sharedBuffers.Get().(*[maxUnspilledBytes]byte)
		s.mem = append(s.shared[:0], s.mem...)
	}
	return s.shared != nil
}

// spill moves the records from memory to the file.
func (s *Spool) spill() error {
	if s.file == nil {
		f, err := os.CreateTemp("", "scagent-spool-")
		if err != nil {
			return err
		}
		s.file = f
		os.Remove(f.Name()) // Windows removes it in close only
	}

	if _, err := s.file.WriteAt(s.mem, s.size); err != nil {
		return err
	}
	s.size += int64(len(s.mem))
	s.mem = s.mem[:0]
	return nil
}

// replay calls f with every record, in order.
func (s *Spool) replay(f func(stream string, data []byte)) {
	r := s.Reader()
	for stream, data, err := NextRecord(r); err == nil; stream, data, err = NextRecord(r) {
		f(stream, data)
	}
}

// Reader returns the records for NextRecord. No record may be added before it has reached its end.
func (s *Spool) Reader() *bufio.Reader {
	return bufio.NewReader(io.MultiReader(io.NewSectionReader(s.file, 0, s.size), bytes.NewReader(s.mem)))
}

// NextRecord reads a record of a spool. The error is io.EOF after the last.
func NextRecord(r *bufio.Reader) (stream string, data []byte, err error) {
	head, headErr := binary.ReadUvarint(r)
	data = make([]byte, head/2)
	_, err = io.ReadFull(r, data)
	return streamNames[head%2], data, cmp.Or(headErr, err)
}

// Close removes all records.
func (s *Spool) Close() {
	if s.file != nil {
		s.file.Close()
		os.Remove(s.file.Name())
	}
	if s.shared != nil {
		sharedBytes.Add(-maxUnspilledBytes)
		sharedBuffers.Put(s.shared)
	}
	*s = Spool{}
}
