package tasks

import (
	"bytes"
	"encoding/base32"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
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
