package changes

import (
	"io/fs"
	"slices"
	"testing"
)

func TestEachComparisonOfStampsDetectsOnlyItsFields(t *testing.T) {
	file := Stamp{Mode: 0o644, Size: 1, Modified: 2, Changed: 3, Device: 4, Inode: 5}
	dir := Stamp{Mode: fs.ModeDir | 0o755, Modified: 2, Device: 4, Inode: 5}

	edits := []struct {
		name   string
		before Stamp
		apply  func(*Stamp)
	}{
		{"nothing", file, func(*Stamp) {}},
		{"mode", file, func(s *Stamp) { s.Mode++ }},
		{"size", file, func(s *Stamp) { s.Size++ }},
		{"time", file, func(s *Stamp) { s.Modified++ }},
		{"directory time", dir, func(s *Stamp) { s.Modified++ }},
		{"change time", file, func(s *Stamp) { s.Changed++ }},
		{"inode", file, func(s *Stamp) { s.Inode++ }},
		{"device", file, func(s *Stamp) { s.Device++ }},
	}

	for _, c := range []struct {
		name   string
		isSame func(a, b Stamp) bool
		want   []string
	}{
		{"HasSameModeAndSize", Stamp.HasSameModeAndSize, []string{"mode", "size"}},
		{"HasSameSizeAndTime", Stamp.HasSameSizeAndTime, []string{"size", "time", "directory time"}},
		{"LooksUnchanged", Stamp.LooksUnchanged, []string{"mode", "size", "time"}},
		{"IsUnchanged", Stamp.IsUnchanged, []string{"mode", "size", "time", "change time", "inode"}},
		{"IsSameVersion", Stamp.IsSameVersion, []string{"size", "time", "directory time", "change time", "inode", "device"}},
	} {
		var got []string
		for _, edit := range edits {
			after := edit.before
			edit.apply(&after)

			if !c.isSame(edit.before, after) {
				got = append(got, edit.name)
			}
		}

		if !slices.Equal(got, c.want) {
			t.Errorf("%s detects %q; want %q", c.name, got, c.want)
		}
	}
}
