package local

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/store/changes"
)

// maxSearchedEntries limits how many entries Search examines, since its callers also search
// directories that weren't uploaded.
const maxSearchedEntries = 400_000

// Search calls visit for each regular file below the directory top and on the same disk, with its
// slash-separated name. It doesn't enter hidden directories or __pycache__, and ignores errors.
func Search(top string, visit func(name string, info fs.FileInfo)) {
	topInfo, err := os.Stat(top)
	if err != nil {
		return
	}
	device := changes.StampOf(topInfo).Device

	searched := 0
	for dirs := []string{"."}; len(dirs) > 0 && searched < maxSearchedEntries; dirs = dirs[1:] {
		entries := sortedEntries(filepath.Join(top, dirs[0]))
		searched += len(entries)

		for _, e := range entries {
			switch name := path.Join(dirs[0], e.Name()); {
			case e.Mode().IsRegular():
				visit(name, e)
			case e.IsDir() && !IsHidden(e) && changes.StampOf(e).Device == device:
				dirs = append(dirs, name)
			}
		}
	}
}

// IsHidden reports whether an entry has a name that programs choose for their own files.
func IsHidden(e fs.FileInfo) bool {
	return strings.HasPrefix(e.Name(), ".") || e.Name() == "__pycache__"
}

func sortedEntries(dir string) []fs.FileInfo {
	f, err := os.Open(dir)
	if err != nil {
		return nil
	}
	defer f.Close()

	entries, _ := f.Readdir(-1) // after an error, use the entries that were read
	slices.SortFunc(entries, func(a, b fs.FileInfo) int { return strings.Compare(a.Name(), b.Name()) })
	return entries
}
