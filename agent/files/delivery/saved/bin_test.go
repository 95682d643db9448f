package saved

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestOldestRemovedFilesGoFirst(t *testing.T) {
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(name, t.TempDir())
	}
	defer func(before int64) { maxBytes = before }(maxBytes)
	maxBytes = 25

	top := t.TempDir()
	var kept []string
	for _, days := range []int{9, 8, 1} {
		sentAt := time.Now().AddDate(0, 0, -days)
		bin := NewBin(top, sentAt)
		file := filepath.Join(top, "a")
		if err := errors.Join(os.WriteFile(file, make([]byte, 10), 0o644), bin.Take(file, "a"), os.Chtimes(bin.dir, sentAt, sentAt)); err != nil {
			t.Fatal(err)
		}
		kept = append(kept, filepath.Join(bin.dir, "a"))
	}

	want := func(when string, present ...bool) {
		for i, file := range kept {
			if _, err := os.Stat(file); (err == nil) != present[i] {
				t.Errorf("%s, the file of job %d exists: %t", when, i+1, err == nil)
			}
		}
	}
	want("above the size", false, true, true)

	RemoveExpired(top)
	want("after seven days", false, false, true)
}
