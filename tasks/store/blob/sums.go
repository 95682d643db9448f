package blob

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"hash"
	"hash/crc32"
	"io"
	"os"
	"runtime"
	"sync/atomic"

	"github.com/scagent/scagent/tasks/store/filetree"
)

// A mark is the checksum and the hash of a blob's data up to some offset. A blob has one mark at
// the end of each whole span, and a last one at its own end. So a single pass computes both the
// marks and the blob's hash.
const (
	spanBytes = 4 << 20
	markBytes = crc32.Size + sha256.Size
)

// sums computes the checksum of a blob (CRC-32C), which detects errors of disks and networks, and its
// hash (SHA-256), which also detects forgery but takes 15 times as long.
type sums struct {
	prefix        // all data so far
	marks  []byte // the marks of the whole spans so far

	want     []byte           // the sender's marks, or nil if the data is not checked
	compared int              // how many bytes of each mark must match
	good     prefix           // the data up to the last mark that matched
	matched  func(size int64) // is called when a mark has matched
	bad      atomic.Bool      // a mark did not match
}

// prefix contains the checksum and the hash of the first size bytes of a blob.
type prefix struct {
	size int64
	crc  uint32
	sha  hash.Hash // nil if only the checksum is needed
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func newSums(hashed bool) *sums {
	s := &sums{}
	if hashed {
		s.sha = sha256.New()
	}
	return s
}

func (p prefix) clone() prefix {
	if p.sha != nil {
		p.sha, _ = p.sha.(hash.Cloner).Clone() // never fails for SHA-256
	}
	return p
}

// mark returns the mark for the data so far. If no hash is being computed, the hash in the mark is
// zero.
func (p prefix) mark() []byte {
	m := binary.BigEndian.AppendUint32(make([]byte, 0, markBytes), p.crc)
	if p.sha != nil {
		p.sha.Sum(m)
	}
	return m[:markBytes]
}

// wholeSum returns the checksum in the last of the marks.
func wholeSum(marks []byte) []byte { return marks[len(marks)-markBytes:][:crc32.Size] }

func (p prefix) hash() string { return hex.EncodeToString(p.sha.Sum(nil)) }

// isNamed reports whether a blob with this data has the given name.
func (p prefix) isNamed(name string) bool { return nameLike(name, p.hash()) == name }

// nameLike returns the name of the data with the given hash, if it is the same kind of blob as other.
func nameLike(other, hash string) string {
	if filetree.IsManifestName(other) {
		return filetree.ManifestName(filetree.TreeName(hash))
	}
	return hash
}

// add feeds b into the sums, and checks the mark of each completed span. Once a mark has failed to
// match, it ignores data until rewind is called.
func (s *sums) add(b []byte) {
	for len(b) > 0 && !s.bad.Load() {
		n := min(len(b), int(spanBytes-s.size%spanBytes))
		s.crc = crc32.Update(s.crc, castagnoli, b[:n])
		if s.sha != nil {
			s.sha.Write(b[:n])
		}
		s.size += int64(n)
		b = b[n:]

		if s.size%spanBytes == 0 && s.check() {
			s.marks = append(s.marks, s.mark()...)
		}
	}
}

// check compares the data with the next mark of the sender, and reports whether all marks have matched.
func (s *sums) check() bool {
	if s.want == nil {
		return true
	}
	if s.bad.Load() || !bytes.HasPrefix(s.want[len(s.marks):], s.mark()[:s.compared]) {
		s.bad.Store(true)
		return false
	}

	s.good = s.clone()
	s.matched(s.size)
	return true
}

// rewind forgets the data after the last mark that matched.
func (s *sums) rewind() {
	s.prefix = s.good.clone()
	s.marks = s.marks[:s.size/spanBytes*markBytes]
	s.bad.Store(false)
}

// read adds the data of r. It returns the cause of ctx if that ends first.
func (s *sums) read(ctx context.Context, r io.Reader) error {
	for ctx.Err() == nil {
		b, err := readPiece(r, pieceBytes)
		s.add(b)
		pieces.Put(&b)

		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		runtime.Gosched() // other goroutines are more urgent
	}
	return context.Cause(ctx)
}

// known returns the marks of a complete blob, in the form of entry.marks.
func (s *sums) known() func() ([]byte, error) {
	marks := append(s.marks, s.mark()...)
	return func() ([]byte, error) { return marks, nil }
}

// marksOf returns the marks of a file, without hashes.
func (s *Store) marksOf(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	sums := newSums(false)
	if err := sums.read(s.ctx, f); err != nil {
		return nil, err
	}
	return sums.known()()
}

// marksOfStored returns the marks of a blob that has been verified.
func (s *Store) marksOfStored(hash string) ([]byte, error) {
	s.mu.Lock()
	e := s.blobs[hash]
	if e == nil || e.marks == nil {
		s.mu.Unlock()
		return nil, notFound(hash)
	}
	marks := e.marks
	s.mu.Unlock()

	return marks()
}
