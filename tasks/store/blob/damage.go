package blob

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"syscall"
	"time"

	"github.com/scagent/scagent/tasks/store/taskerr"
)

// trustTime is how long Get relies on the last check of a blob whose file hasn't changed. This
// avoids rereading a result that is fetched right away, or a file that many tasks use.
const trustTime = time.Minute

// trustOfSender replaces trustTime when a blob is opened for sending. It is unlimited, because the
// receiver compares the data with the marks itself.
const trustOfSender time.Duration = math.MaxInt64

// ErrDamaged means that a blob no longer matched its hash and was removed. Errors that wrap it also
// wrap ErrNotFound.
var ErrDamaged = taskerr.ErrBlobDamaged

// comparison describes the last time that a blob was compared with its hash or its checksum.
type comparison struct {
	at   time.Time
	file fs.FileInfo // nil if it is unknown
}

// covers reports whether file still has the size and times that it had when it was compared.
func (c comparison) covers(file fs.FileInfo) bool {
	if c.file == nil || c.file.Size() != file.Size() {
		return false
	}
	return c.file.ModTime().Equal(file.ModTime()) && changeTime(c.file).Equal(changeTime(file))
}

// damageError wraps ErrDamaged and ErrNotFound.
type damageError struct{}

func (damageError) Error() string   { return ErrDamaged.Error() + "; hint: run its job again" }
func (damageError) Unwrap() []error { return []error{ErrDamaged, ErrNotFound} }

// get opens and verifies a blob. If the blob is damaged and a repair function is set, get calls it
// and tries again.
func (s *Store) get(hash string, trust time.Duration) (*os.File, *entry, error) {
	f, e, err := s.open(hash, trust)
	if !errors.Is(err, ErrCorrupt) {
		return f, e, err
	}

	if err := s.repair(hash); err != nil {
		return nil, nil, err
	}
	return s.open(hash, trust)
}

// verify checks that a blob matches its hash. If the file hasn't changed since it was last hashed,
// only the disk can have damaged it. The checksum is then enough, so one Store never hashes an
// unchanged blob twice. Even the checksum is skipped if the last comparison is more recent than
// trust.
//
// With trustOfSender, the receiver checks the data itself. A verified blob is then compared only if
// its file has changed and there is a repair function to replace it.
func (s *Store) verify(hash string, e *entry, f *os.File, trust time.Duration) error {
	if e.staged {
		return s.verifyStaged(hash, e, f, trust)
	}
	if e.leftovers != nil {
		return s.verifyLeftover(hash, e, f)
	}
	if IsUnhashed(hash) {
		return s.checkSum(hash, e, f)
	}

	e.verifying.Lock()
	defer e.verifying.Unlock()

	s.mu.Lock()
	verified := e.verified
	damaged := e.damaged
	s.mu.Unlock()

	leftToReceiver := trust == trustOfSender && s.repair == nil
	if verified && leftToReceiver {
		return nil
	}

	file, err := f.Stat()
	if err != nil {
		return fmt.Errorf("blob %s: %w", hash, err)
	}

	unchanged := e.compared.covers(file)
	if unchanged && damaged {
		return ErrCorrupt
	}
	if unchanged && verified && time.Since(e.compared.at) < trust {
		return nil
	}

	if verified && e.hashed.covers(file) {
		intact, err := s.compareSum(e, f, file)
		if err != nil {
			return fmt.Errorf("blob %s: %w", hash, err)
		}
		if intact {
			return nil
		}
	}

	sums := newSums(true)
	err = sums.read(s.ctx, io.NewSectionReader(f, 0, e.size+1))
	if err != nil && !errors.Is(err, syscall.EIO) { // a bad sector is damage
		return fmt.Errorf("blob %s: %w", hash, err)
	}

	e.compared = comparison{at: time.Now(), file: file}
	if !sums.isNamed(hash) {
		return s.noteDamage(hash, e)
	}
	e.hashed = e.compared

	s.mu.Lock()
	defer s.mu.Unlock()
	e.verified = true
	e.damaged = false
	e.marks = sums.known()
	return nil
}

// noteDamage marks a blob for repair, or removes it. It returns the error for the caller that wants the blob.
func (s *Store) noteDamage(hash string, e *entry) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.repair != nil {
		e.verified = false // so that commit replaces it
		e.damaged = true
		s.damaged[hash] = true
		return ErrCorrupt
	}

	if s.blobs[hash] == e {
		s.dropDamagedLocked(hash, e)
		s.mu.Unlock()
		s.remove(e.path)
		s.mu.Lock()
	}
	return damageError{}
}

// dropDamagedLocked removes a damaged blob from the index. Unless the blob was only cached, it
// records the damage so that later lookups can report it. The caller removes the file.
func (s *Store) dropDamagedLocked(hash string, e *entry) {
	if !e.cached { // a cached blob can be fetched again from its sender
		s.damaged[hash] = true
	}
	e.holdsLost = true
	s.dropLocked(hash, e)
}

// missing returns the error for a blob that the store does not have.
func (s *Store) missing(hash string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.damaged[hash] {
		return damageError{}
	}
	return notFound(hash)
}

// checkSum checks a blob for damage using only the checksum in its marks, which is much faster than
// hashing. If the blob is damaged, it returns the error from noteDamage.
func (s *Store) checkSum(hash string, e *entry, f *os.File) error {
	intact, err := s.matchesSum(e, f)
	if err != nil {
		return fmt.Errorf("blob %s: %w", hash, err)
	}
	if !intact {
		return s.noteDamage(hash, e)
	}
	return nil
}

// matchesSum reports whether a blob's file matches the checksum in its marks. It doesn't read a
// file that is unchanged and was compared within the last trustTime.
func (s *Store) matchesSum(e *entry, f *os.File) (bool, error) {
	e.verifying.Lock()
	defer e.verifying.Unlock()

	s.mu.Lock()
	damaged := e.damaged
	s.mu.Unlock()

	file, err := f.Stat()
	if err != nil {
		return false, err
	}
	if damaged || file.Size() != e.size {
		return false, nil
	}
	if e.compared.covers(file) && time.Since(e.compared.at) < trustTime {
		return true, nil
	}
	return s.compareSum(e, f, file)
}

// compareSum reads a blob's file, and reports whether it matches the checksum in its marks. The
// caller holds e.verifying.
func (s *Store) compareSum(e *entry, f *os.File, file fs.FileInfo) (bool, error) {
	s.mu.Lock()
	known := e.marks
	s.mu.Unlock()

	marks, err := known()
	if err != nil {
		return false, err
	}

	sums := newSums(false)
	err = sums.read(s.ctx, io.NewSectionReader(f, 0, e.size))
	if errors.Is(err, syscall.EIO) { // a bad sector
		return false, nil
	}
	if err != nil || !bytes.Equal(wholeSum(marks), wholeSum(sums.mark())) {
		return false, err
	}

	e.compared = comparison{at: time.Now(), file: file}
	return true, nil
}

// distrustIfDamaged verifies the checksum of the stored copy of a blob that has just been put or
// received again. If that copy is damaged, it is marked as unverified, so that commit keeps the new
// file.
func (s *Store) distrustIfDamaged(hash string) {
	s.mu.Lock()
	e := s.blobs[hash]
	isTrusted := e != nil && e.verified
	s.mu.Unlock()
	if !isTrusted {
		return
	}

	intact := false // an error counts as damage too, because the new file is known to be good
	if f, err := os.Open(e.path); err == nil {
		intact, _ = s.matchesSum(e, f)
		f.Close()
	}

	if !intact {
		s.mu.Lock()
		defer s.mu.Unlock()
		e.verified = false
	}
}
