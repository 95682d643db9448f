package workdir

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/store/changes"
)

func TestOnlyWrittenSharedFileEndsResident(t *testing.T) {
	modified := time.Unix(1e9, 0)
	write := func(path, text string) error {
		return errors.Join(os.WriteFile(path, []byte(text), 0o600), os.Chtimes(path, modified, modified))
	}

	for _, c := range []struct {
		name     string
		call     func(shared, outside string) error
		isIntact bool
	}{
		{"link", func(shared, _ string) error { return os.Link(shared, shared+"2") }, true},
		{"same mode", func(shared, _ string) error { return os.Chmod(shared, 0o600) }, true},
		{"other mode", func(shared, _ string) error { return os.Chmod(shared, 0o700) }, false},
		{"write through a link", func(shared, outside string) error {
			return errors.Join(os.Link(shared, outside), write(outside, "new"), os.Remove(outside))
		}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			if err := write(dir+"/shared", "old"); err != nil {
				t.Fatal(err)
			}

			b, err := newBaseline([]*area{{stored: dir, seen: dir}}, changes.TimesShowWrites(dir))
			if err != nil {
				t.Fatal(err)
			}
			defer b.close()

			for call := range 2 {
				time.Sleep(changes.Tick) // so the change time differs
				if err := c.call(dir+"/shared", t.TempDir()+"/outside"); err != nil {
					t.Fatal(err)
				}
				if err := b.restore(); (err == nil) != c.isIntact {
					t.Fatalf("restore after call %d = %v; want success: %t", call, err, c.isIntact)
				}
			}
		})
	}
}
