package blob

import (
	"bytes"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
)

// mustStage stages a file of these bytes.
func mustStage(t *testing.T, s *Store, path string, b []byte) string {
	t.Helper()
	if err := os.WriteFile(path, b, 0o444); err != nil {
		t.Fatal(err)
	}
	name, size, err := s.Stage(path)
	if err != nil || size != int64(len(b)) || !tasks.IsHash(name) {
		t.Fatalf("Stage = %s, %d, %v", name, size, err)
	}
	if _, err := os.Lstat(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the file staged is still there: %v", err)
	}
	return name
}

func TestReceiveReturnsTheHashOfAStagedFile(t *testing.T) {
	from, to := mustOpen(t, t.TempDir()), mustOpen(t, t.TempDir())
	srv := server(t, from, nil)
	for _, n := range []int{0, 1, BulkBytes - 1, BulkBytes, 5*BulkBytes + 3} {
		b := noise(n)
		name := mustStage(t, from, filepath.Join(t.TempDir(), "f"), b)
		again := mustStage(t, from, filepath.Join(t.TempDir(), "f"), b)
		if name == again || name == sum(b) {
			t.Errorf("names %s and %s of a file with the hash %s", name, again, sum(b))
		}
		for _, client := range []*http.Client{srv.Client(), bulkClient()} {
			hash, err := to.receive(t.Context(), client, srv.URL+Path+name, int64(n))
			if err != nil || hash != sum(b) {
				t.Fatalf("Receive of %d bytes = %s, %v, want %s", n, hash, err, sum(b))
			}
			mustHave(t, to, b)
		}
		if got := to.blobs[sum(b)].holds; got != 2 {
			t.Errorf("it is held %d times, want 2", got)
		}
		from.Release(name)
		if _, err := to.receive(t.Context(), srv.Client(), srv.URL+Path+name, int64(n)); !errors.Is(err, ErrNotFound) {
			t.Errorf("Receive of a released blob = %v", err)
		}
		from.Release(again)
	}
	if n := files(t, from); n != 0 {
		t.Errorf("%d files of released blobs are left", n)
	}
}

func TestStage(t *testing.T) {
	dir := t.TempDir()
	s := mustOpen(t, dir)
	work := t.TempDir()
	b := noise(100)
	mustStage(t, s, filepath.Join(work, "f"), b)
	if shm, err := os.MkdirTemp("/dev/shm", "scagent-test-"); err == nil { // another file system
		defer os.RemoveAll(shm)
		name := mustStage(t, s, filepath.Join(shm, "f"), noise(pieceBytes+5))
		f, _, err := s.Get(name)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		got := new(bytes.Buffer)
		if _, err := got.ReadFrom(f); err != nil || !bytes.Equal(got.Bytes(), noise(pieceBytes+5)) {
			t.Errorf("the file from another file system has %d bytes, %v", got.Len(), err)
		}
	}
	if err := os.Symlink("f", filepath.Join(work, "link")); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"link", ".", "none"} {
		if got, _, err := s.Stage(work + "/" + name); err == nil {
			t.Errorf("Stage(%s) = %s", name, got)
		}
	}
	s.Close()
	path := filepath.Join(work, "late")
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := s.Stage(path); !errors.Is(err, ErrClosed) {
		t.Errorf("Stage after Close = %v", err)
	}
	if _, err := os.Stat(path); err != nil {
		t.Errorf("a file that was not staged: %v", err)
	}
}

func TestStagedBlobSurvivesARestartOnlyIfItIsHeldAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := mustOpen(t, t.TempDir())
		var names []string
		for range 3 {
			names = append(names, mustStage(t, s, filepath.Join(t.TempDir(), "f"), noise(100)))
		}
		s.Close()
		s = mustOpen(t, s.dir)
		if err := errors.Join(s.Hold(names[0]), s.Hold(names[1])); err != nil {
			t.Fatal(err)
		}
		if _, _, err := s.Get(names[2]); !errors.Is(err, ErrNotFound) {
			t.Errorf("Get of a blob that is not held = %v, want ErrNotFound", err)
		}
		if s.Release(names[1]); files(t, s) != 2 {
			t.Errorf("%d files after a Release, want 2", files(t, s))
		}
		time.Sleep(2 * Grace)
		f, size, err := s.Get(names[0])
		if err != nil || size != 100 || files(t, s) != 1 {
			t.Fatalf("Get = %d bytes, %v, with %d files; want only the blob that is held", size, err, files(t, s))
		}
		f.Close()
	})
}

// The disk damages the file after its checksum was computed.
func TestReceiveRejectsDamagedData(t *testing.T) {
	from, to := mustOpen(t, t.TempDir()), mustOpen(t, t.TempDir())
	srv := server(t, from, nil)
	for _, n := range []int{1000, BulkBytes + 1} {
		b := noise(n)
		name := mustStage(t, from, filepath.Join(t.TempDir(), "f"), b)
		e := from.blobs[name]
		if _, err := e.marks(); err != nil {
			t.Fatal(err)
		}
		spoil(t, e.path, int64(n)-1)
		for _, client := range []*http.Client{srv.Client(), bulkClient()} {
			if hash, err := to.receive(t.Context(), client, srv.URL+Path+name, int64(n)); !errors.Is(err, ErrCorrupt) {
				t.Errorf("Receive of %d damaged bytes = %s, %v, want ErrCorrupt", n, hash, err)
			}
		}
	}
	if n := files(t, to); n != 0 {
		t.Errorf("%d files are left", n)
	}
}

// spoil changes one byte of a file.
func spoil(t *testing.T, path string, at int64) {
	t.Helper()
	if err := os.Chmod(path, 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b := make([]byte, 1)
	if _, err := f.ReadAt(b, at); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 1
	if _, err := f.WriteAt(b, at); err != nil {
		t.Fatal(err)
	}
}
