package changes

import (
	"os"
	"path"
	"testing"
)

func TestParentsFindEachEntryInAnyOrder(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()

	names := []string{"a/b/c/x", "a/b.c/x", "a/b/x", "x", "ab/x", "a/x", "a/b/c/d/x", "a/b/c/x"}
	for _, name := range names {
		if err := root.MkdirAll(path.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := root.WriteFile(name, []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	parents := &Parents{Root: root}
	defer parents.Close()
	for _, name := range names {
		if _, err := parents.Of("a/missing/x"); !os.IsNotExist(err) {
			t.Errorf("Of below a missing directory = %v", err)
		}

		dir, err := parents.Of(name)
		if err != nil {
			t.Fatalf("Of(%q) = %v", name, err)
		}
		if got, err := dir.ReadFile("x"); string(got) != name {
			t.Errorf("Of(%q) is the directory of %q, %v", name, got, err)
		}
	}
}
