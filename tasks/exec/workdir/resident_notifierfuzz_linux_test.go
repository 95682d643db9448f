package workdir

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// FuzzNotifier checks that the kernel's events name exactly the changed directories.
// Each byte selects a directory and the length of a file name, and so the size of the events.
func FuzzNotifier(f *testing.F) {
	f.Add([]byte{})
	f.Add([]byte{15, 16})
	f.Add(append(bytes.Repeat([]byte{255}, 20), 1)) // more than one buffer

	f.Fuzz(func(t *testing.T, writes []byte) {
		n := newNotifier()
		defer n.close()
		dirs := []*knownDir{{name: t.TempDir()}, {name: t.TempDir()}, {name: t.TempDir()}}
		for _, dir := range dirs {
			n.watch(dir.name, dir)
		}
		if n.fd < 0 {
			return // the user has no watches left
		}

		want := map[*knownDir]bool{}
		for _, b := range writes[:min(len(writes), 100)] {
			dir := dirs[int(b)%len(dirs)]
			want[dir] = true
			name := strings.Repeat("x", max(1, int(b)))
			if err := os.Mkdir(filepath.Join(dir.name, name), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.Remove(filepath.Join(dir.name, name)); err != nil {
				t.Fatal(err)
			}
		}

		got, known := n.changed()
		for i, dir := range dirs {
			if !known || slices.Contains(got, dir) != want[dir] {
				t.Errorf("changed = %v, %v; want %v for directory %d", got, known, want[dir], i)
			}
		}
		if again, _ := n.changed(); len(again) > 0 {
			t.Errorf("%d directories are reported again", len(again))
		}
	})
}
