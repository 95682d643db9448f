package inplace

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/tasks"
)

// deliverFile delivers a task whose only change is a new file with the text "result".
func deliverFile(t *testing.T, to *Directory, task byte, name string) error {
	stage, err := os.MkdirTemp(to.Top(), ".scagent-")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(stage, "1"), []byte("result"), 0o644); err != nil {
		t.Fatal(err)
	}

	_, err = to.Deliver(t.Context(), stage, &Changes{Task: tasks.ID{task}, Entries: []Entry{{Name: name, Mode: 0o644, Staged: "1"}}})
	return err
}

func TestNameThatTheDiskRejectsBlocksNoLaterDelivery(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	l := ledger.Open()
	defer l.Sync()
	to := Open(&tasks.Project{Path: t.TempDir()}, l)
	t.Chdir(to.Top())

	err := deliverFile(t, to, 1, strings.Repeat("é", 200))
	if err == nil {
		t.Fatal("a name of 400 bytes has arrived")
	}

	_, kept, _ := strings.Cut(err.Error(), "the task's version is in ")
	if text, _ := os.ReadFile(kept); string(text) != "result" {
		t.Errorf("the error is %q, and that file has %q; want the result", err, text)
	}
	if err := deliverFile(t, to, 2, "plain"); err != nil {
		t.Errorf("the next delivery fails: %v", err)
	}
}
