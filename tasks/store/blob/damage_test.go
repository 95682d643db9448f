package blob

import (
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
	s.SetRepair(func(string) error {
		mustPut(t, s, b)
		return nil
	})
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
