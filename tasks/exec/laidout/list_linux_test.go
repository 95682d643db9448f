package laidout

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// A file is cloned from any other file with the same Entry.Content, whatever its name.
func TestDifferentFilesHaveDifferentSums(t *testing.T) {
	const block = 64 << 10
	data := bytes.Repeat([]byte{1}, block)

	dir := t.TempDir()
	for name, file := range map[string]struct{ offset, size int64 }{
		"dense":  {0, block},
		"first":  {0, 3 * block},
		"second": {block, 3 * block},
		"longer": {0, 4 * block},
	} {
		f, err := os.Create(filepath.Join(dir, name))
		must(t, err)
		defer f.Close()

		must(t, f.Truncate(file.size))
		_, err = f.WriteAt(data, file.offset)
		must(t, err)
	}

	var packed bytes.Buffer
	w := filetree.NewWriter(&packed)
	must(t, filetree.NewPacker(w).Add(dir, "data"))
	must(t, w.Close())

	ofTree, err := ListTree(t.Context(), &packed, &tasks.Content{Inline: packed.Bytes()}, "")
	must(t, err)
	ofDir, err := ListDir(t.Context(), dir, "1", func(fs.FileInfo) bool { return true })
	must(t, err)

	for lister, list := range map[string]*List{"ListTree": ofTree, "ListDir": ofDir} {
		names := map[uint64]string{}
		for _, e := range list.Entries {
			if e.Mode.IsRegular() {
				names[e.Content] = e.Name
			}
		}
		if len(names) != 4 {
			t.Errorf("%s gives four different files the sums %v", lister, names)
		}
	}
}
