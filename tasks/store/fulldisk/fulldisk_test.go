package fulldisk

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"
)

func TestOnlyFilledDirectoryIsFull(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "k1")
	inside := filepath.Join(dir, "blobs", "file")

	Fill(dir)
	if err := Check(inside); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("Check in a filled directory = %v, want ENOSPC", err)
	}
	if err := Check(dir + "0"); err != nil {
		t.Errorf("Check beside a filled directory = %v, want nil", err)
	}

	Free(dir)
	if err := Check(inside); err != nil {
		t.Errorf("Check after Free = %v, want nil", err)
	}
}
