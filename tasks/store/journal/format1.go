package journal

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// This file reads journals of format 1, which the first release wrote. Open converts such a journal
// to a database beside it, which needs disk space for all records, and removes the old files when
// the database is complete.
//
// A journal of format 1 is a log that is split into segments: files with the name NNNNNNNN.log.
// Integers are big-endian, and checksums are CRC-32C. A segment begins with a header:
//
//	offset  size  field
//	0       8     magic, "scjournl"
//	8       4     version, 1
//	12      4     checksum of these 128 bytes without this field
//	16      4     number of the segment, which is in its name too
//	20      4     base: number of the oldest valid segment when this one was created
//	24      8     sequence number of its first record
//	32      8     mark, random: each group of the segment begins with it
//	40      8     mark of the previous segment
//	48      1     length of the node id
//	49      79    node id, then zeros
//
// Groups follow. The records of a group were written and synced together:
//
//	0       8     mark of the segment
//	8       4     checksum of this header without this field
//	12      4     length of the records in bytes
//	16      4     number of records, at least 1
//	20      8     sequence number of the first
//	28            the records: checksum u32 of the rest, length u32 of the value, sequence
//	              number u64, op u8, kind u8, id (16 bytes), value
//
// Programs that only know this format reject a header with another version, which is what
// newerSegment relies on.
const (
	magic1         = "scjournl"
	header1        = 128
	groupHeader1   = 28
	recordHeader1  = 34
	segmentSuffix1 = ".log"

	opPut1    = 1 // the record contains the value itself
	opDelete1 = 2 // no value
	opFile1   = 3 // value is the SHA-256 of the value, which names its file
	opSeal1   = 4 // last record of a segment; value: number and mark of the next segment
	opBase1   = 5 // value: number of the oldest valid segment
)

// newerSegment is the name of a dummy segment whose header has the current version. It makes
// programs that only know format 1 reject the journal.
const newerSegment = "ffffffff" + segmentSuffix1

// newerHeader returns the contents of newerSegment: the header, and a line for people.
func newerHeader() []byte {
	b := make([]byte, header1)
	copy(b, magic1)
	binary.BigEndian.PutUint32(b[8:], version)
	binary.BigEndian.PutUint32(b[12:], headerSum1(b))
	return append(b, "\nThe tasks are in "+dbFile+"; this file keeps older versions of scagent from beginning a journal here.\n"...)
}

func headerSum1(b []byte) uint32 {
	return crc32.Update(crc32.Checksum(b[:12], castagnoli), castagnoli, b[16:header1])
}

// segment1 is a file of the log.
type segment1 struct {
	path         string
	number, base uint32
	first        uint64
	mark, before [8]byte // before is the mark of the previous segment
	node         string
	intact       bool // the header is intact
	size         int64
}

// log1 is a journal of format 1.
type log1 struct {
	findings
	dir      string
	node     string
	segments []segment1 // the valid segments, in order
	bytes    int64
	torn     int64 // bytes of an incomplete last write
	gaps     []Gap
}

// segmentNumber1 returns the number in the name of a segment.
func segmentNumber1(name string) (uint32, bool) {
	digits, ok := strings.CutSuffix(name, segmentSuffix1)
	n, err := strconv.ParseUint(digits, 16, 32)
	return uint32(n), ok && err == nil && fmt.Sprintf("%08x%s", n, segmentSuffix1) == name && name != newerSegment
}

// segmentFiles1 returns the paths of the segments in a directory, by number.
func segmentFiles1(dir string) (paths []string, err error) {
	entries, err := os.ReadDir(dir) // sorted by name, and so by number
	for _, e := range entries {
		if _, ok := segmentNumber1(e.Name()); ok {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths, err
}

// openLog1 reads the headers of a log.
func openLog1(dir string) (*log1, error) {
	paths, err := segmentFiles1(dir)
	if err != nil {
		return nil, err
	}

	l := &log1{dir: dir, node: ownerOf(dir)}
	var base uint32
	for _, path := range paths {
		s, err := l.header(path)
		if err != nil {
			return nil, err
		}
		if s.intact {
			l.node = s.node // the last intact header decides
		}
		l.bytes += s.size
		base = max(base, s.base)
		l.segments = append(l.segments, s)
	}

	if l.node == "" {
		return nil, fmt.Errorf("no records can be saved: all segment headers in %s are damaged, and %q doesn't say which agent owns the journal", dir, aboutFile)
	}

	slices.SortStableFunc(l.segments, func(a, b segment1) int { return cmp.Compare(a.number, b.number) })
	for i := range l.segments { // the newest base is in a header or in a record
		err := l.segments[i].each(func(e *entry1) error {
			if e.op == opBase1 {
				base = max(base, binary.BigEndian.Uint32(e.value))
			}
			return nil
		}, func([]byte, int, int) bool { return true })
		if err != nil {
			return nil, err
		}
	}

	l.segments = slices.DeleteFunc(l.segments, func(s segment1) bool {
		if s.intact && s.node != l.node {
			l.note("%s: it belongs to agent %q, not %q", s.path, s.node, l.node)
			return true
		}
		return s.number < base // its removal was interrupted
	})

	if len(l.segments) > 0 && base > 0 && l.segments[0].number > base {
		l.note("%s: the previous segment is missing", l.segments[0].path)
	}
	return l, nil
}

// header reads the header of a segment.
func (l *log1) header(path string) (s segment1, err error) {
	f, err := os.Open(path)
	if err != nil {
		return s, err
	}
	defer f.Close()

	st, err := f.Stat()
	if err != nil {
		return s, err
	}
	number, _ := segmentNumber1(filepath.Base(path))
	s = segment1{path: path, number: number, size: st.Size()}

	b := make([]byte, header1+groupHeader1)
	n, _ := f.ReadAt(b, 0)
	switch {
	case n < header1:
		l.note("%s: it is shorter than its header", path)
		return s, nil
	case string(b[:8]) != magic1 || binary.BigEndian.Uint32(b[12:]) != headerSum1(b):
		l.note("%s: the header is corrupt", path)
		s.mark = [8]byte(b[header1:])
		return s, nil
	}

	if v := binary.BigEndian.Uint32(b[8:]); v != 1 {
		return s, fmt.Errorf("%s: %w", path, newerVersion(int(v)))
	}
	if of := binary.BigEndian.Uint32(b[16:]); of != number {
		l.note("%s: the header belongs to segment %d", path, of)
		s.number = of
	}

	s.intact = true
	s.base = binary.BigEndian.Uint32(b[20:])
	s.first = binary.BigEndian.Uint64(b[24:])
	s.mark = [8]byte(b[32:])
	s.before = [8]byte(b[40:])
	s.node = string(b[49 : 49+min(int(b[48]), header1-49)])
	return s, nil
}

// entry1 is a record of a log.
type entry1 struct {
	op    byte
	key   key
	seq   uint64
	value []byte
}

// parseEntry1 parses the record at the beginning of b, and returns its length.
func parseEntry1(b []byte) (e entry1, size int, ok bool) {
	if len(b) < recordHeader1 {
		return e, 0, false
	}

	n := uint64(binary.BigEndian.Uint32(b[4:])) + recordHeader1
	if n > uint64(len(b)) || binary.BigEndian.Uint32(b) != crc32.Checksum(b[4:n], castagnoli) {
		return e, 0, false
	}

	e = entry1{
		seq:   binary.BigEndian.Uint64(b[8:]),
		op:    b[16],
		key:   keyOf(Kind(b[17]), tasks.ID(b[18:34])),
		value: b[recordHeader1:n],
	}
	return e, int(n), true
}

// group1 checks the header of the group at the beginning of b, and returns the group's length
// including that header.
func group1(b []byte, mark [8]byte) (int, bool) {
	if len(b) < groupHeader1 || [8]byte(b) != mark ||
		binary.BigEndian.Uint32(b[8:]) != crc32.Update(crc32.Checksum(b[:8], castagnoli), castagnoli, b[12:groupHeader1]) {
		return 0, false
	}
	return groupHeader1 + int(binary.BigEndian.Uint32(b[12:])), true
}

// entries1 returns the intact records of a group. bad is the offset of the first corrupt record, or
// 0 if there is none.
func entries1(b []byte) (es []entry1, bad int) {
	for at := groupHeader1; at < len(b); {
		e, size, ok := parseEntry1(b[at:])
		if ok {
			es = append(es, e)
		} else {
			bad = cmp.Or(bad, at)
			if size = skip1(b[at:]); size == 0 {
				break
			}
		}
		at += size
	}
	return es, bad
}

// skip1 returns the length of a corrupt record if an intact one follows it, and 0 otherwise.
func skip1(b []byte) int {
	if len(b) >= recordHeader1 {
		if n := recordHeader1 + uint64(binary.BigEndian.Uint32(b[4:])); n < uint64(len(b)) {
			if _, _, ok := parseEntry1(b[n:]); ok {
				return int(n)
			}
		}
	}
	return 0
}

// each calls do for every intact record of a segment. For a damaged group it first calls torn,
// which reports whether the damage is just an incomplete write. If so, all records of that group
// are skipped.
//
// A group begins where the previous one ends, or else at the next occurrence of the segment's mark.
// The mark is random, so a value cannot contain it and be mistaken for a group.
func (s *segment1) each(do func(*entry1) error, torn func(b []byte, at, bad int) bool) error {
	b, err := os.ReadFile(s.path)
	if err != nil {
		return err
	}

	for at := min(header1, len(b)); at < len(b); {
		size, ok := group1(b[at:], s.mark)
		end := at + size
		if !ok || end > len(b) {
			end = len(b)
			if i := bytes.Index(b[at+1:], s.mark[:]); i >= 0 {
				end = at + 1 + i
			}
		}

		es, bad := entries1(b[at:end])
		isDamaged := !ok || bad > 0 || at+size > len(b)
		if isDamaged && torn(b[:end], at, bad) {
			es = nil
		}
		for i := range es {
			if err := do(&es[i]); err != nil {
				return err
			}
		}
		at = end
	}
	return nil
}

// replay calls do with the intact records in the order in which they were written, and notes all
// damage.
func (l *log1) replay(do func(*entry1) error) error {
	var next uint64 // the expected sequence number
	var sealed bool // the segment says that another one follows

	for i := range l.segments {
		s := &l.segments[i]
		last := i == len(l.segments)-1 || i == len(l.segments)-2 && l.segments[i+1].size == header1
		bothIntact := i > 0 && s.intact && l.segments[i-1].intact
		if bothIntact && s.before != l.segments[i-1].mark {
			l.note("%s: it does not continue %s", s.path, l.segments[i-1].path)
		}

		next = cmp.Or(next, s.first)
		sealed = false
		err := s.each(func(e *entry1) error {
			next = cmp.Or(next, e.seq)
			if e.seq < next {
				return nil // a duplicate of an earlier record
			}
			if e.seq > next {
				l.gaps = append(l.gaps, Gap{next, e.seq - 1})
			}
			next = e.seq + 1
			sealed = e.op == opSeal1
			return do(e)
		}, func(b []byte, at, bad int) bool {
			if last && int64(len(b)) == s.size && torn1(b[at:], s.mark, at, bad) {
				l.torn = int64(len(b) - at)
				return true
			}
			l.note("%s, offset %d: a record is corrupt", s.path, at+bad)
			return false
		})
		if err != nil {
			return err
		}
	}

	if sealed {
		l.note("%s: the next segment is missing", l.segments[len(l.segments)-1].path)
	}
	if len(l.gaps) > 0 && len(l.damage) == 0 {
		l.note("%s: records %d to %d are missing", l.dir, l.gaps[0].First, l.gaps[0].Last)
	}
	return nil
}

// torn1 reports whether the damage in b, the end of a file, can be explained by a crash during the
// last write. After such a crash, the last bytes of a group are missing, or whole sectors of it are
// zeros. at is the offset of b in the file. bad is the offset of the first corrupt record in b, or
// 0 if the header is corrupt.
func torn1(b []byte, mark [8]byte, at, bad int) bool {
	if len(b) < groupHeader1 {
		return bytes.HasPrefix(mark[:], b[:min(len(b), len(mark))]) || missing1(b, at, 0, len(b))
	}

	size, ok := group1(b, mark)
	switch {
	case !ok:
		return missing1(b, at, 0, groupHeader1)
	case size > len(b):
		return true
	}

	long := recordHeader1
	if n := len(b) - bad; n >= recordHeader1 {
		long = int(min(recordHeader1+uint64(binary.BigEndian.Uint32(b[bad+4:])), uint64(n)))
	}
	return missing1(b, at, bad, bad+long)
}

// missing1 reports whether a sector that overlaps b[from:to] has only zeros within b.
func missing1(b []byte, at, from, to int) bool {
	const sector = 512
	for i := from - (at+from)%sector; i < to; i += sector {
		if len(bytes.TrimLeft(b[max(i, 0):min(i+sector, len(b))], "\x00")) == 0 {
			return true
		}
	}
	return false
}
