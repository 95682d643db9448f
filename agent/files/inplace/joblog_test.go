package inplace

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestRowOfEmptiedFileIsNotDelivered(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	p := &tasks.Project{Path: t.TempDir(), Joblog: "log"}
	for _, name := range []string{"emptied", "whole"} {
		file := filepath.Join(p.Path, name)
		if err := os.WriteFile(file, []byte("result"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := storeRow(&Changes{Project: p, JoblogRow: name}, []string{file}); err != nil {
			t.Fatal(err)
		}
	}

	if err := os.Truncate(filepath.Join(p.Path, "emptied"), 0); err != nil {
		t.Fatal(err)
	}
	if rows, err := DeliveredRows(p); err != nil || !slices.Equal(rows, []string{"whole"}) {
		t.Errorf("DeliveredRows = %q, %v; want only the row of the whole file", rows, err)
	}
}
