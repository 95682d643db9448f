package saved

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Stored describes a bin, which is one job's directory of backups, as found on disk.
type Stored struct {
	Dir     string
	LastUse time.Time
}

// List returns the bins in the user's cache directory, the oldest first.
func List() []Stored {
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil
	}
	return binsIn(filepath.Join(cache, "scagent", "projects", binsName))
}

func binsIn(dir string) (bins []Stored) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && e.IsDir() {
			bins = append(bins, Stored{filepath.Join(dir, e.Name()), info.ModTime()})
		}
	}

	slices.SortStableFunc(bins, func(a, b Stored) int { return a.LastUse.Compare(b.LastUse) })
	return bins
}

// Bytes returns the size of the files.
func (s Stored) Bytes() (bytes int64) {
	filepath.Walk(s.Dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			bytes += info.Size()
		}
		return nil
	})
	return bytes
}

// Remove deletes the bin.
func (s Stored) Remove() error {
	os.Remove(resultListOf(s.Dir)) // it need not exist
	return os.RemoveAll(s.Dir)
}

func resultListOf(bin string) string {
	return filepath.Join(filepath.Dir(bin)+"-results", filepath.Base(bin))
}

// removeResults deletes the backups that were themselves results of a job, and returns the number
// of bytes freed.
func (s Stored) removeResults() (bytes int64) {
	list, errList := os.ReadFile(resultListOf(s.Dir))
	root, err := os.OpenRoot(s.Dir)
	if err == nil {
		defer root.Close()
	}
	if cmp.Or(errList, err) != nil {
		return 0
	}

	// Remove the list first. If it stayed, one of the user's files could later be saved under a
	// listed name and be taken for a result.
	if err := os.Remove(resultListOf(s.Dir)); err != nil {
		return 0
	}

	for line := range strings.Lines(string(list)) {
		name, _ := strconv.Unquote(strings.TrimSpace(line)) // an empty or truncated line matches no file
		if info, err := root.Lstat(name); err == nil && root.Remove(name) == nil {
			bytes += info.Size()
		}
	}

	os.Chtimes(s.Dir, time.Time{}, s.LastUse)
	return bytes
}
