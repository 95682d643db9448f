package blob

import (
	"bytes"
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// overwrite changes the first byte of a blob, and moves the time of its file by shift.
func overwrite(t *testing.T, s *Store, hash string, shift time.Duration) {
	t.Helper()
	path := s.lookup(hash).path
	before, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	b[0]++
	if err := errors.Join(os.WriteFile(path, b, 0o600), os.Chtimes(path, time.Time{}, before.ModTime().Add(shift))); err != nil {
		t.Fatal(err)
	}
}

func TestGetRejectsBlobThatWasDamagedAfterPut(t *testing.T) {
	for name, c := range map[string]struct{ shift, wait time.Duration }{
		"written to": {shift: time.Second},
		"decayed":    {wait: trustTime},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := mustOpen(t, t.TempDir())
				b := noise(1000)
				hash := mustPut(t, s, b)
				overwrite(t, s, hash, c.shift)
				time.Sleep(c.wait)

				for range 2 {
					if _, _, err := s.Get(hash); !errors.Is(err, ErrDamaged) {
						t.Errorf("Get = %v, want ErrDamaged", err)
					}
				}
				mustPut(t, s, b)
				mustHave(t, s, b)
			})
		})
	}
}

func TestRepairedBlobKeepsItsHolds(t *testing.T) {
	s := mustOpen(t, t.TempDir())
	b := noise(1000)
	s.repair = func(string) error {
		mustPut(t, s, b)
		return nil
	}
	hash := mustPut(t, s, b)
	if err := s.Hold(hash); err != nil {
		t.Fatal(err)
	}
	overwrite(t, s, hash, time.Second)

	mustHave(t, s, b)
	if held := s.Stats().Held; held != 1 {
		t.Errorf("%d blobs are held, want 1", held)
	}
}

// withSameChecksum returns a copy of b that differs at an offset, but has the same CRC-32C.
func withSameChecksum(b []byte, at int) []byte {
	forged := bytes.Clone(b)
	for i, x := range []byte{0xf1, 0x76, 0xec, 0x05, 0x01} { // the polynomial
		forged[at+i] ^= x
	}
	return forged
}

// decay replaces the data of a blob as a failing disk would, so that the times of its file show nothing.
func decay(t *testing.T, s *Store, hash string, b []byte) {
	t.Helper()
	e := s.lookup(hash)
	if err := os.WriteFile(e.path, b, 0o600); err != nil {
		t.Fatal(err)
	}

	file, err := os.Stat(e.path)
	if err != nil {
		t.Fatal(err)
	}
	e.compared.file = file
	e.hashed.file = file
}

func TestPutAgainComparesOnlyTheChecksumOfAnUnchangedFile(t *testing.T) {
	b := noise(1000)
	for name, c := range map[string]struct {
		data      []byte
		isWritten bool
		want      error
	}{
		"decay":                          {data: noise(1001)[:1000], want: ErrDamaged},
		"decay that only the hash shows": {data: withSameChecksum(b, 0)},
		"write that only the hash shows": {data: withSameChecksum(b, 0), isWritten: true, want: ErrDamaged},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := mustOpen(t, t.TempDir())
				hash := mustPut(t, s, b)
				decay(t, s, hash, c.data)
				if c.isWritten {
					os.Chtimes(s.lookup(hash).path, time.Time{}, time.Now())
				}
				time.Sleep(trustTime)

				if _, err := s.PutAgain(hash); !errors.Is(err, c.want) {
					t.Errorf("PutAgain = %v, want %v", err, c.want)
				}
			})
		})
	}
}
