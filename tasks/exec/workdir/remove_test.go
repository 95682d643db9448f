package workdir

import (
	"os"
	"path/filepath"
	"testing"
)

func TestRemoveReportsWhatItLeavesElsewhere(t *testing.T) {
	empty, file := t.TempDir(), filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	outside := filepath.Join(file, "outside") // its parent can't be opened, even by root

	d := &Dir{path: empty, base: empty}
	if err := d.Elsewhere(outside); err != nil {
		t.Fatal(err)
	}

	if err := d.Remove(); err == nil {
		t.Errorf("Remove returned no error, although it could not remove %s", outside)
	}
}
