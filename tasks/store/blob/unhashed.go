package blob

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io"
	"strings"
	"sync"
)

// A value with a single reader needs no hash: no other blob shares its contents, and no peer supplies them. Such a blob has a
// random name, and is compared only with its checksums.

// unhashedPrefix starts the name of every blob that has no hash. It is too long for a real hash to
// start with it.
const unhashedPrefix = "ba5e0000000000000000"

// NewUnhashedName returns a random name that looks like a hash.
func NewUnhashedName() string {
	var random [32 - len(unhashedPrefix)/2]byte
	rand.Read(random[:])
	return unhashedPrefix + hex.EncodeToString(random[:])
}

// IsUnhashed reports whether a name is from NewUnhashedName.
func IsUnhashed(name string) bool { return strings.HasPrefix(name, unhashedPrefix) }

// nameForStore returns the hash of the data, or an unhashed name if that was not computed.
func (s *sums) nameForStore() string {
	if s.sha == nil {
		return NewUnhashedName()
	}
	return s.hash()
}

// trustUnhashed marks an unhashed blob that a previous agent left as verified. A machine crash may
// have damaged it, but would also have ended the only reader of a value. Stored output has its
// own checksums.
func (s *Store) trustUnhashed(e *entry) {
	e.verified = true
	e.marks = sync.OnceValues(func() ([]byte, error) { return s.marksOf(e.path) })
}

// KeepUnhashed stores size bytes from r as a temporary file like Temp.Keep, under a name from
// NewUnhashedName. It doesn't try to free space on a full disk, because the budget would wait for
// the process that writes r to end.
func (t Temp) KeepUnhashed(name string, r io.Reader, size int64) error {
	s := t.s
	f, err := s.create(s.dir, incoming)
	if err != nil {
		return s.writeError(err)
	}

	in := &inbound{s: s, f: f, path: f.Name(), sums: newSums(false), size: size}
	defer in.discard()

	if err := in.sums.read(s.ctx, io.TeeReader(io.LimitReader(r, size), f)); err != nil {
		return s.writeError(err)
	}
	if in.sums.size != size {
		return fmt.Errorf("%w: expected %d bytes, got %d", ErrCorrupt, size, in.sums.size)
	}

	if _, err := in.commit(name, newEntry(Cached)); err != nil {
		return err
	}
	defer s.Release(name)

	s.markTemp(name)
	return nil
}
