package journal

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Contents of tasks.db. Integers are big-endian, checksums are CRC-32C.
//
//	bucket     key                   value
//	"records"  kind u8, id 16 bytes  form u8, checksum u32 of key, form and contents, contents
//	"about"    "journal"             checksum u32 of the rest, version u8, see head
//
// In form 1, the contents are the value. In form 2, they are the SHA-256 of the value, which names
// its file, and the length u64 of the value. Other forms belong to newer programs.
const (
	version = 2

	formValue = 1
	formFile  = 2

	keySize      = 1 + len(tasks.ID{})
	recordHeader = 5
	fileContents = sha256.Size + 8
)

var (
	recordsBucket = []byte("records")
	aboutBucket   = []byte("about")
	headKey       = []byte("journal")

	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// key is the key of a record.
type key [keySize]byte

func keyOf(k Kind, id tasks.ID) (b key) {
	b[0] = byte(k)
	copy(b[1:], id[:])
	return b
}

func (k *key) id() tasks.ID { return tasks.ID(k[1:]) }

// sum is the SHA-256 of a value, which names its file.
type sum [sha256.Size]byte

// newRecord returns the stored form of a record.
func newRecord(k key, form byte, contents []byte) []byte {
	b := slices.Concat([]byte{form, 0, 0, 0, 0}, contents)
	binary.BigEndian.PutUint32(b[1:], checksum(k[:], b))
	return b
}

func checksum(key, record []byte) uint32 {
	c := crc32.Checksum(key, castagnoli)
	c = crc32.Update(c, castagnoli, record[:1])
	return crc32.Update(c, castagnoli, record[recordHeader:])
}

// record is a parsed record of the database.
type record struct {
	form     byte
	sum      uint32
	contents []byte // aliases the parsed bytes
}

const errRecord = damaged("a record is corrupt")

func parseRecord(key, b []byte) (r record, err error) {
	if len(key) != keySize || key[0] == 0 || len(b) < recordHeader {
		return r, errRecord
	}

	r = record{form: b[0], sum: binary.BigEndian.Uint32(b[1:]), contents: b[recordHeader:]}
	if r.sum != checksum(key, b) || r.form == formFile && len(r.contents) != fileContents {
		return r, errRecord
	}
	return r, nil
}

// file returns the hash and the length of the value, for a record of formFile.
func (r *record) file() (sum, int64) {
	return sum(r.contents), int64(binary.BigEndian.Uint64(r.contents[sha256.Size:]))
}

// fileOf returns the contents of a record of formFile.
func fileOf(h sum, size int) []byte {
	return binary.BigEndian.AppendUint64(h[:], uint64(size))
}

// head is the database's summary record: the node that owns the journal, and totals over all
// records. If pages are missing or out of date, count and sums do not match the records.
type head struct {
	count, sums uint64 // number of records, and the sum of their checksums
	node        string
}

// Offsets in a marshalled head, which begins with the checksum of the rest.
const (
	headVersionAt = 4
	headCountAt   = 5
	headSumsAt    = 13
	headNodeAt    = 21
)

func (h *head) marshal() []byte {
	b := append(make([]byte, headVersionAt, 64), version)
	b = binary.BigEndian.AppendUint64(b, h.count)
	b = binary.BigEndian.AppendUint64(b, h.sums)
	b = append(b, h.node...)
	sealHead(b)
	return b
}

// sealHead sets the checksum of a marshalled head.
func sealHead(b []byte) {
	binary.BigEndian.PutUint32(b, crc32.Checksum(b[headVersionAt:], castagnoli))
}

func parseHead(b []byte) (h head, err error) {
	if len(b) <= headVersionAt || binary.BigEndian.Uint32(b) != crc32.Checksum(b[headVersionAt:], castagnoli) {
		return h, damaged("the description of the journal is corrupt")
	}
	if b[headVersionAt] != version || len(b) < headNodeAt {
		return h, newerVersion(int(b[headVersionAt]))
	}

	return head{
		count: binary.BigEndian.Uint64(b[headCountAt:]),
		sums:  binary.BigEndian.Uint64(b[headSumsAt:]),
		node:  string(b[headNodeAt:]),
	}, nil
}

func newerVersion(v int) error {
	return fmt.Errorf("%w: version %d, but this binary only reads up to version %d; hint: use the scagent release that wrote it, or a newer one", ErrVersion, v, version)
}
