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

// ID names a task or a run.
//
//	bytes 0-4    the first bytes of the id of the node that submitted it
//	bytes 5-10   Unix time in milliseconds
//	bytes 11-15  a number that makes it unique
//
// So every node can find the owner of an ID, and the IDs of one node sort by
// time. As text an ID is 26 characters of lower-case base32. The first eight are
// the first eight characters of the submitting node's id.
type ID [16]byte

const (
	idChars    = 26
	ownerChars = 8 // of an ID's text, at its start
	ownerBytes = 5
	shortChars = 8 // of ID.Short

	maxTail = 1<<40 - 1 // of the last five bytes
)

var idEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// ErrBadID is returned for text that is not an ID.
var ErrBadID = errors.New("invalid ID")

// String returns the ID as text.
func (id ID) String() string { return idEncoding.EncodeToString(id[:]) }

// Time returns when the ID was made, to the millisecond.
func (id ID) Time() time.Time {
	// The time is in the six bytes behind the owner, so they end this word.
	word := binary.BigEndian.Uint64(id[ownerBytes-2:])
	return time.UnixMilli(int64(word & (1<<48 - 1)))
}

// IsZero reports whether the ID names nothing.
func (id ID) IsZero() bool { return id == ID{} }

// Owner returns the first eight characters of the id of the node that submitted
// the task.
func (id ID) Owner() string { return id.String()[:ownerChars] }

// Short returns the last eight characters of the ID's text. IDs that were made together
// begin alike and end differently.
func (id ID) Short() string { return id.String()[idChars-shortChars:] }

// Compare orders IDs by their bytes, which is the order of their submission.
func (id ID) Compare(other ID) int { return bytes.Compare(id[:], other[:]) }

// CompareAge is Compare for IDs of several nodes: it orders them by time.
func (id ID) CompareAge(other ID) int { return bytes.Compare(id[ownerBytes:], other[ownerBytes:]) }

// OwnedBy returns the ID of another node that has the same age. The zero ID stays as it is.
func (id ID) OwnedBy(node string) ID {
	if !id.IsZero() && len(node) >= ownerChars {
		idEncoding.Decode(id[:ownerBytes], []byte(node[:ownerChars])) // the ids of nodes are valid
	}
	return id
}

// ParseID reads the text of an ID.
func ParseID(s string) (ID, error) {
	id, ok := decodeID(strings.ToLower(s))
	if !ok {
		return ID{}, fmt.Errorf("%w %.40q: expected the 26 letters and digits that submit printed", ErrBadID, s)
	}
	return id, nil
}

// decodeID decodes text. It is ok only if String returns the same text, because
// the decoder ignores line ends and the last two bits.
func decodeID(text string) (id ID, ok bool) {
	b, _ := idEncoding.DecodeString(text)
	copy(id[:], b)
	return id, id.String() == text
}

// MarshalText makes an ID a string in JSON.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText is the reverse of MarshalText.
func (id *ID) UnmarshalText(b []byte) error {
	v, err := ParseID(string(b))
	if err == nil {
		*id = v
	}
	return err
}

// Follow returns the ID that IDs.Next usually returns after id.
func (id ID) Follow() ID { return id.Plus(1) }

// Plus returns the ID that is n behind id, see IDs.Take.
func (id ID) Plus(n int) ID {
	tail := binary.BigEndian.Uint64(id[8:])
	binary.BigEndian.PutUint64(id[8:], tail&^maxTail|(tail+uint64(n))&maxTail)
	return id
}

// IDs makes the IDs of one node. Each is larger than those before it, so IDs sort
// by the time of submission.
type IDs struct {
	owner uint64 // 40 bits; constant

	mu   sync.Mutex
	last uint64 // milliseconds of the last ID
	tail uint64 // 40 bits: random at each new millisecond, then counted up
}

// NewIDs returns the source of IDs for the node with the given id (base32, as
// membership writes it).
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

// Past makes the next IDs larger than id. A node calls it with the last ID from
// before a restart, because its clock may have been set back since.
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

// Take returns the first of n new IDs. ID.Plus returns the others.
func (s *IDs) Take(n int) ID { return s.TakeAt(n, time.Now()) }

// TakeAt is Take for a caller that has just read the clock.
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

// MinEnding is the minimum number of characters at the end of an ID that can name it.
const MinEnding = 4

// Ending is the end of the text of an ID.
type Ending struct{ text string }

// ParseEnding reads the last MinEnding or more characters of an ID.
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

// String returns the text.
func (e Ending) String() string { return e.text }

// Of reports whether the text of id ends with e.
func (e Ending) Of(id ID) bool {
	var text [idChars]byte
	idEncoding.Encode(text[:], id[:])
	return string(text[idChars-len(e.text):]) == e.text
}
