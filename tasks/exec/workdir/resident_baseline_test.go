package workdir

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestBaselineIsRestoredWithoutNotifications(t *testing.T) {
	dir := t.TempDir()
	deep := filepath.Join(dir, "a", "b")
	os.MkdirAll(deep, 0o755)
	os.WriteFile(filepath.Join(deep, "shared"), nil, 0o644)

	b, err := newBaseline([]*area{{stored: dir, seen: dir}}, true)
	if err != nil {
		t.Fatal(err)
	}
	defer b.close()
	b.live.Close()

	for range 3 {
		os.WriteFile(filepath.Join(deep, "new"), nil, 0o644)
		err := b.restore()
		if left, _ := os.ReadDir(deep); err != nil || len(left) != 1 {
			t.Fatalf("restore = %v and leaves %v, want only the shared file", err, left)
		}
	}

	os.WriteFile(filepath.Join(deep, "shared"), []byte("changed"), 0o644)
	if err := b.restore(); err == nil {
		t.Error("restore accepts a changed file")
	}
}

func TestEachCallIsUndoneInManyDirectories(t *testing.T) {
	suite.Thorough(t)
	dir := t.TempDir()
	for i := range 8300 {
		os.MkdirAll(filepath.Join(dir, "data", fmt.Sprint(i)), 0o755)
	}

	b, err := newBaseline([]*area{{stored: dir, seen: dir}}, true)
	if err != nil {
		t.Fatal(err)
	}
	defer b.close()

	for call, in := range []string{"data/0", "data/8299", "data/0", "data/8299"} {
		if call == 2 {
			b.live.Close()
		}

		scratch := filepath.Join(dir, in, "scratch")
		os.WriteFile(scratch, nil, 0o644)
		if err := b.restore(); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(scratch); err == nil {
			t.Fatalf("the file of call %d remains in %s", call, in)
		}
	}
}
