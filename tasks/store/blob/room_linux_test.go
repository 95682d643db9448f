package blob

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestPutContinuesWhenSpaceIsFreed(t *testing.T) {
	for _, c := range []struct {
		name string
		made bool
		want error
	}{{"some is made", true, nil}, {"there is none", false, ErrFull}} {
		t.Run(c.name, func(t *testing.T) {
			s := mustOpen(t, t.TempDir())
			var f *os.File
			path := filepath.Join(s.dir, incoming+"full")
			s.create = func(string, string) (*os.File, error) { // writes to a full device
				err := os.Symlink("/dev/full", path)
				if err == nil {
					f, err = os.OpenFile(path, os.O_RDWR, 0)
				}
				return f, err
			}
			asked := 0
			s.makeRoom = func(n int64) bool {
				if asked++; n != 3*pieceBytes {
					t.Errorf("it asks for %d bytes, want %d", n, 3*pieceBytes)
				}
				if !c.made {
					return false
				}
				if err := os.Remove(path); err != nil {
					t.Fatal(err)
				}
				real, err := os.Create(path)
				if err == nil {
					err = syscall.Dup3(int(real.Fd()), int(f.Fd()), 0)
				}
				if err != nil {
					t.Fatal(err)
				}
				real.Close()
				return true
			}
			b := noise(3 * pieceBytes)
			if _, _, err := s.Put(t.Context(), bytes.NewReader(b), 1<<30, PutOptions{}); !errors.Is(err, c.want) || asked != 1 {
				t.Fatalf("Put = %v after it asked %d times for room, want %v after once", err, asked, c.want)
			}
			if c.made {
				mustHave(t, s, b)
			} else if n := files(t, s); n != 0 {
				t.Errorf("%d files are left", n)
			}
		})
	}
}

func TestPutKeepsNoReservedSpace(t *testing.T) {
	const size = reserveBytes + 1
	s := mustOpen(t, t.TempDir())
	if _, _, err := s.Put(t.Context(), io.LimitReader(endless{}, size), 1<<30, PutOptions{}); err != nil {
		t.Fatal(err)
	}
	var st syscall.Stat_t
	if err := syscall.Stat(onlyFile(t, s), &st); err != nil || st.Blocks*512 > size+reserveBytes/2 {
		t.Errorf("a blob of %d bytes takes %d bytes of the disk: %v", size, st.Blocks*512, err)
	}
}
