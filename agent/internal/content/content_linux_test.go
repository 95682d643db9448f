package content

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/tasks/store/blob"
)

// Another process can write to an output file while the agent reads it.
func TestGrowingOutputIsNotReadCompletely(t *testing.T) {
	store, err := blob.Open(blob.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	s := &Store{Blobs: store}
	const growing, inline = "/proc/self/maps", 100 // reports the size 0
	if c, err := s.Keep(growing, inline); len(c.Inline) > 0 || err == nil {
		t.Errorf("Keep read %d bytes into memory, %v; want 0 for a file with more than %d", len(c.Inline), err, inline)
	}
	for size, want := range map[int]int{0: 0, inline: inline, inline + 1: 0} {
		path := filepath.Join(t.TempDir(), "f")
		if err := os.WriteFile(path, make([]byte, size), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := s.Keep(path, inline)
		if err != nil || len(c.Inline) != want || (c.Blob != "") != (size > inline) {
			t.Errorf("Keep of a file of %d bytes has %d in memory, and the blob %q, %v; want %d in memory", size, len(c.Inline), c.Blob, err, want)
		}
	}
}
