package changes

import (
	"errors"
	"os"
	"slices"
	"testing"
	"time"
)

func TestCompareNamesEachKindOfChange(t *testing.T) {
	dir := t.TempDir()
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()

	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	age := func(name string) error { return root.Chtimes(name, time.Time{}, time.Unix(1e9, 0)) }
	write := func(name, text string) error {
		return errors.Join(root.WriteFile(name, []byte(text), 0o644), age(name))
	}

	must(root.Mkdir("gone", 0o755), write("gone/f", "old"), write("edited", "old"), write("read", "old"), age("."))
	s := New(TimesShowWrites(t.TempDir()))
	must(s.Record(root, []string{".", "edited", "gone", "gone/f", "read"}))

	_, err = root.ReadFile("read")
	must(err, write("edited", "new"), root.Rename("gone", "made"))

	want := []Change{{".", Touched}, {"edited", Changed}, {"gone", Removed}, {"gone/f", Removed}, {"made", Created}}
	if got, err := s.Compare(root); err != nil || !slices.Equal(got, want) {
		t.Errorf("Compare = %v, %v; want %v", got, err, want)
	}
}
