package inplace

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestOldestRemovedFilesGoFirst(t *testing.T) {
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(name, t.TempDir())
	}
	defer func(before int64) { maxTrashBytes = before }(maxTrashBytes)
	maxTrashBytes = 25

	p := &tasks.Project{Path: t.TempDir()}
	var kept []string
	for _, days := range []int{9, 8, 1} {
		p.SentAt = time.Now().AddDate(0, 0, -days)
		bin := newTrash(p)
		file := filepath.Join(p.Path, "a")
		if err := errors.Join(os.WriteFile(file, make([]byte, 10), 0o644), bin.take(file, "a"), os.Chtimes(bin.dir, p.SentAt, p.SentAt)); err != nil {
			t.Fatal(err)
		}
		kept = append(kept, filepath.Join(bin.dir, "a"))
	}

	want := func(when string, present ...bool) {
		for i, file := range kept {
			if exists(file) != present[i] {
				t.Errorf("%s, the file of job %d exists: %t", when, i+1, exists(file))
			}
		}
	}
	want("above the size", false, true, true)

	RemoveExpired(p)
	want("after seven days", false, false, true)
}
