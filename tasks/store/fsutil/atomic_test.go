package fsutil

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestAtomicWriteLeavesOneWholeFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "file")
	errStep := errors.New("the step has failed")
	fail := func(*os.File) error { return errStep }

	for _, c := range []struct {
		name    string
		options WriteOptions
		want    string
		wantErr error
	}{
		{name: "defaults", want: "new"},
		{name: "fixed temporary name", options: WriteOptions{Temp: path + ".tmp"}, want: "new"},
		{name: "Prepare fails", options: WriteOptions{Prepare: fail}, want: "older", wantErr: errStep},
		{name: "Sync fails", options: WriteOptions{Sync: fail}, want: "older", wantErr: errStep},
	} {
		t.Run(c.name, func(t *testing.T) {
			if err := os.WriteFile(path, []byte("older"), 0o600); err != nil {
				t.Fatal(err)
			}

			if err := WriteAtomically(path, []byte("new"), c.options); !errors.Is(err, c.wantErr) {
				t.Errorf("WriteAtomically = %v, want %v", err, c.wantErr)
			}
			if got, _ := os.ReadFile(path); string(got) != c.want {
				t.Errorf("the file has %q, want %q", got, c.want)
			}
			if entries, _ := os.ReadDir(dir); len(entries) != 1 {
				t.Errorf("the directory has %v, want only the file", entries)
			}
		})
	}
}
