//go:build unix

package filetree

import (
	"bytes"
	"errors"
	"os"
	"syscall"
	"testing"
	"time"
)

// Another task of the same user can put a pipe in the place of a directory.
func TestPipeInPlaceOfDirectoryDoesNotBlock(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mkfifo(dir+"/d", 0o600); err != nil {
		t.Fatal(err)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	var b bytes.Buffer
	w := NewWriter(&b)
	if err := errors.Join(w.Add(&Entry{Name: "d/x", Mode: 0o600}), w.Close()); err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- NewUnpacker(root).Unpack(t.Context(), &b, ".") }()
	select {
	case err := <-done:
		if !errors.Is(err, syscall.ENOTDIR) {
			t.Errorf("Unpack = %v, want ENOTDIR", err)
		}
	case <-time.After(time.Minute):
		t.Fatal("Unpack waits for the other end of the pipe")
	}
}
