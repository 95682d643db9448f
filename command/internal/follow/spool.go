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

// A spool normally moves its records to a file once they exceed maxSpoolBytes. To avoid a file for
// medium-sized output, such as that of one -pipe block, it may first borrow a shared buffer of
// maxUnspilledBytes. The borrowed buffers of all spools are limited to maxSharedBytes.
const (
	maxSpoolBytes     = 256 << 10
	maxUnspilledBytes = 2 << 20
	maxSharedBytes    = 32 << 20
)

var (
	sharedBytes   atomic.Int64
	sharedBuffers = sync.Pool{New: func() any { return new([maxUnspilledBytes]byte) }}
)

// Spool stores a sequence of records, such as the output of a task or the values of an input
// source. The latest records are kept in memory, and earlier ones in a temporary file. If the file
// can't be written, all records stay in memory. The zero value is an empty spool.
type Spool struct {
	Count int      // the number of records
	mem   []byte   // each record is a uvarint (2*length, +1 for stderr), then the data
	file  *os.File // nil while all records are in memory
	size  int64    // bytes written to file
	full  bool     // the file couldn't be created or written

	shared *[maxUnspilledBytes]byte // the borrowed buffer that backs mem, or nil
}

// Add appends a record. stream is Stdout or Stderr.
func (s *Spool) Add(stream string, data []byte) {
	s.Count++
	s.mem = binary.AppendUvarint(s.mem, uint64(2*len(data)+StreamIndex(stream)))
	s.mem = append(s.mem, data...)
	if len(s.mem) > maxSpoolBytes && !s.full && !s.fitsSharedBuffer() {
		s.full = s.spill() != nil
	}
}

// fitsSharedBuffer reports whether the records can stay in memory in a shared buffer. If so, it
// borrows one and moves them there, unless it has already done that.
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
		os.Remove(f.Name()) // fails on Windows, where Close removes the file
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

// Reader returns a reader of all records, for use with NextRecord. Don't add records until it has
// been read to the end.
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
