package tasks

import (
	"bytes"
	"crypto/rand"
	"encoding/base32"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
)

// ID identifies a task or a job. As text, it is 26 characters of lower-case base32; see ID.String
// and ParseID. Its layout is:
//
//	bytes 0-4    the first bytes of the ID of the node that stores the job
//	bytes 5-10   Unix time in milliseconds
//	bytes 11-15  a number that makes it unique
//
// Every node can therefore tell from an ID which node stores the job, and the IDs of one node sort
// by time. The first eight characters of the text are the first eight characters of that node's ID.
type ID [16]byte

const (
	idChars    = 26
	ownerChars = 8 // how many characters at the start of an ID's text identify the node
	ownerBytes = 5
	shortChars = 8 // the length of ID.Short

	maxTail = 1<<40 - 1 // the highest value of an ID's last five bytes
)

var idEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// ErrBadID is wrapped by the errors of ParseID and ParseEnding for invalid text.
var ErrBadID = errors.New("invalid ID")

// String returns the ID as 26 characters of lower-case base32.
func (id ID) String() string { return idEncoding.EncodeToString(id[:]) }

// Time returns when the ID was made, to the millisecond.
func (id ID) Time() time.Time {
	// The time is in the six bytes after the node prefix, which are the low bytes of this word.
	word := binary.BigEndian.Uint64(id[ownerBytes-2:])
	return time.UnixMilli(int64(word & (1<<48 - 1)))
}

// IsZero reports whether id is the zero value, which identifies no task.
func (id ID) IsZero() bool { return id == ID{} }

// Owner returns the first eight characters of the ID of the node that stores the task. It has
// nothing to do with the user in Options.Owner.
func (id ID) Owner() string { return id.String()[:ownerChars] }

// Short returns the last eight characters of the ID's text, for display. It uses the end because
// IDs that were made at the same time begin alike.
func (id ID) Short() string { return id.String()[idChars-shortChars:] }

// Compare returns -1, 0 or +1 as id sorts before, equal to or after other. For IDs of the same
// node, that is the order of submission.
func (id ID) Compare(other ID) int { return bytes.Compare(id[:], other[:]) }

// CompareAge is like Compare, but ignores the node, so that it orders IDs of different nodes by
// time.
func (id ID) CompareAge(other ID) int { return bytes.Compare(id[ownerBytes:], other[ownerBytes:]) }

// OwnedBy is for scagent's own use. It returns id with its node prefix replaced by that of the
// given node ID, which keeps its time. The zero ID is returned unchanged.
func (id ID) OwnedBy(node string) ID {
	if !id.IsZero() && len(node) >= ownerChars {
		idEncoding.Decode(id[:ownerBytes], []byte(node[:ownerChars])) // can't fail, because node IDs are valid base32
	}
	return id
}

// ParseID parses the 26 characters that ID.String returns, in upper or lower case. The error wraps
// ErrBadID.
func ParseID(s string) (ID, error) {
	id, ok := decodeID(strings.ToLower(s))
	if !ok {
		return ID{}, fmt.Errorf("%w %.40q: expected the 26 letters and digits that submit printed", ErrBadID, s)
	}
	return id, nil
}

// decodeID decodes the text of an ID. It checks that String gives the same text back, because the
// base32 decoder ignores newlines and the last two bits.
func decodeID(text string) (id ID, ok bool) {
	b, _ := idEncoding.DecodeString(text)
	copy(id[:], b)
	return id, id.String() == text
}

// MarshalText encodes the ID as String does, so that it is a string in JSON.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText decodes an ID as ParseID does.
func (id *ID) UnmarshalText(b []byte) error {
	v, err := ParseID(string(b))
	if err == nil {
		*id = v
	}
	return err
}

// Follow is for scagent's own use. It returns the ID that IDs.Next usually returns after id.
func (id ID) Follow() ID { return id.Plus(1) }

// Plus is for scagent's own use. It returns the n-th ID after id, in a range that IDs.Take has
// reserved.
func (id ID) Plus(n int) ID {
	tail := binary.BigEndian.Uint64(id[8:])
	binary.BigEndian.PutUint64(id[8:], tail&^maxTail|(tail+uint64(n))&maxTail)
	return id
}

// IDs is for scagent's own use. It generates the IDs of one node. Each ID is larger than the
// previous one, so IDs sort by time of submission. It is safe for concurrent use.
type IDs struct {
	owner uint64 // the node prefix, 40 bits; constant

	mu   sync.Mutex
	last uint64 // the time of the last ID, in Unix milliseconds
	tail uint64 // 40 bits: random at each new millisecond, then counted up
}

// NewIDs is for scagent's own use. It returns an ID generator for the node with the given ID. It
// returns an error unless that begins with eight characters of base32.
func NewIDs(node string) (*IDs, error) {
	if len(node) < ownerChars {
		return nil, fmt.Errorf("invalid node ID %q: expected at least %d characters of base32", node, ownerChars)
	}

	var owner [8]byte
	if _, err := idEncoding.Decode(owner[len(owner)-ownerBytes:], []byte(node[:ownerChars])); err != nil {
		return nil, fmt.Errorf("node ID %q: %w", node, err)
	}
	return &IDs{owner: binary.BigEndian.Uint64(owner[:])}, nil
}

// Past makes all further IDs larger than id. A node calls it with the last ID from before a
// restart, because its clock may have been set back since.
func (s *IDs) Past(id ID) {
	ms := uint64(id.Time().UnixMilli())

	s.mu.Lock()
	defer s.mu.Unlock()
	if ms >= s.last {
		s.last = ms + 1
		s.tail = 0
	}
}

// Next returns a new ID.
func (s *IDs) Next() ID { return s.Take(1) }

// Take reserves n consecutive IDs, and returns the first. Use ID.Plus to get the others.
func (s *IDs) Take(n int) ID { return s.TakeAt(n, time.Now()) }

// TakeAt is like Take, but uses the given time instead of reading the clock.
func (s *IDs) TakeAt(n int, at time.Time) ID {
	now := uint64(at.UnixMilli())

	s.mu.Lock()
	if now > s.last {
		var r [8]byte
		rand.Read(r[:]) // never fails, see crypto/rand
		s.last = now
		s.tail = binary.BigEndian.Uint64(r[:]) >> 26 // 38 bits, which leaves room to count up
	} else {
		s.tail++
		if s.tail+uint64(n-1) > maxTail { // borrow the next millisecond
			s.last++
			s.tail = 0
		}
	}
	ms, tail := s.last, s.tail
	s.tail += uint64(n - 1)
	s.mu.Unlock()

	var id ID
	binary.BigEndian.PutUint64(id[:8], s.owner<<24|ms>>24)
	binary.BigEndian.PutUint64(id[8:], ms<<40|tail)
	return id
}

// MinEnding is the minimum length of an abbreviated ID; see Ending.
const MinEnding = 4

// Ending is an abbreviated ID, as users type it: the last few characters of an ID's text. Create
// one with ParseEnding.
type Ending struct{ text string }

// ParseEnding parses an abbreviated ID, which must have at least the last MinEnding characters. The
// error wraps ErrBadID.
func ParseEnding(s string) (Ending, error) {
	e := Ending{strings.ToLower(s)}
	if len(s) >= MinEnding && len(s) <= idChars {
		if _, ok := decodeID(strings.Repeat("a", idChars-len(s)) + e.text); ok {
			return e, nil
		}
	}
	return e, badEnding(s)
}

// badEnding is the error for text that can't be the end of an ID. It wraps ErrBadID.
type badEnding string

func (e badEnding) Error() string {
	return fmt.Sprintf("no job matches %.40q; hint: use an ID that scagent tasks lists, or at least its last %d characters", string(e), MinEnding)
}

func (e badEnding) Unwrap() error { return ErrBadID }

// String returns the characters of the abbreviated ID, in lower case.
func (e Ending) String() string { return e.text }

// Of reports whether the text of id ends with e.
func (e Ending) Of(id ID) bool {
	var text [idChars]byte
	idEncoding.Encode(text[:], id[:])
	return string(text[idChars-len(e.text):]) == e.text
}
