package wire

import (
	"encoding/binary"
	"math"

	"github.com/scagent/scagent/tasks"
)

// decoder reads the values of a body in order. After a missing or invalid value, bad is
// set and all further values are zero.
type decoder struct {
	b   []byte // the unread rest
	bad bool
}

// fail marks the body as malformed.
func (d *decoder) fail() {
	d.b = nil
	d.bad = true
}

// done reports whether all values were valid and the whole body was read.
func (d *decoder) done() bool { return !d.bad && len(d.b) == 0 }

// next returns the next n bytes, which alias the body; nil if there are fewer.
func (d *decoder) next(n int) []byte {
	if n > len(d.b) {
		d.fail()
		return nil
	}
	b := d.b[:n:n]
	d.b = d.b[n:]
	return b
}

// fixed returns the next n bytes, at most 8; zeros if there are fewer.
func (d *decoder) fixed(n int) []byte {
	if b := d.next(n); b != nil {
		return b
	}
	return zeros[:n]
}

var zeros [8]byte

func (d *decoder) u8() byte    { return d.fixed(1)[0] }
func (d *decoder) u16() uint16 { return binary.BigEndian.Uint16(d.fixed(2)) }
func (d *decoder) u32() uint32 { return binary.BigEndian.Uint32(d.fixed(4)) }
func (d *decoder) u64() uint64 { return binary.BigEndian.Uint64(d.fixed(8)) }

// flag reads a byte that must be 0 or 1.
func (d *decoder) flag() bool {
	v := d.u8()
	if v > 1 {
		d.fail()
	}
	return v == 1
}

func (d *decoder) id() (id tasks.ID) {
	copy(id[:], d.next(len(id)))
	return id
}

func (d *decoder) key() Key { return Key{Task: d.id(), N: d.u32()} }

// uvarint reads an unsigned number, at most limit.
func (d *decoder) uvarint(limit uint64) uint64 {
	v, n := binary.Uvarint(d.b)
	if n <= 0 || v > limit {
		d.fail()
		return 0
	}
	d.b = d.b[n:]
	return v
}

// nonNegative reads a number from 0 to math.MaxInt64.
func (d *decoder) nonNegative() int64 { return int64(d.uvarint(math.MaxInt64)) }

// signed reads a zigzag number.
func (d *decoder) signed() int64 {
	v := d.uvarint(math.MaxUint64)
	return int64(v>>1) ^ -int64(v&1)
}

// count reads the number of elements of a list. It fails if the rest of the body is too short for so
// many elements of at least size bytes, before the caller allocates memory for them.
func (d *decoder) count(size int) int {
	return int(d.uvarint(uint64(len(d.b) / size)))
}

// bytes reads a length and that many bytes, which alias the body; nil for length 0.
func (d *decoder) bytes() []byte {
	n := int(d.uvarint(uint64(len(d.b))))
	if n == 0 {
		return nil
	}
	return d.next(n)
}

// text reads bytes as a string, which is a copy.
func (d *decoder) text() string { return string(d.bytes()) }

func appendBytes[T ~string | ~[]byte](b []byte, v T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(v))), v...)
}

func appendNonNegative(b []byte, v int64) []byte {
	return binary.AppendUvarint(b, uint64(max(v, 0)))
}
