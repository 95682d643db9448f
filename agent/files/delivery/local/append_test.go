package local

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/tasks/store/filetree"
)

func writeFile(t *testing.T, path, text string) *File {
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return At(Paths{}, path)
}

func TestAppendThatWasCutShortContinues(t *testing.T) {
	added := strings.Repeat("0123456789", 20)

	for left, want := range map[string]string{
		"":                          added,
		added[:5]:                   added,
		added[:100]:                 added,
		added:                       added,
		"<a>" + added[:100] + "<b>": "<a>" + added[:100] + "<b>" + added[100:],
		"<a>":                       "<a>" + added,
	} {
		dir := t.TempDir()
		c := &Comparison{Path: filepath.Join(dir, "log"), Sent: &filetree.Former{Size: 4}, Ledger: ledger.InMemory(), Delivery: &ledger.Delivery{}}
		c.Present = writeFile(t, c.Path, "sent"+left)
		c.Arriving = writeFile(t, filepath.Join(dir, "staged"), "sent"+added)
		c.Ledger.RecordAddition(c.Delivery.Task, c.Path, ledger.Addition{Offset: 4})

		err := c.Append()
		if got, _ := os.ReadFile(c.Path); err != nil || string(got) != "sent"+want {
			t.Errorf("after %q, the log has %q, %v; want %q", left, got, err, "sent"+want)
		}
	}
}
