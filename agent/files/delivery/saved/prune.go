package saved

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// retention is how long a bin stays after its last file.
const retention = 7 * 24 * time.Hour

// maxBytes bounds all bins of a user. Only tests change it.
var maxBytes int64 = 10 << 30

// RemoveExpired deletes the bins whose time is over. top is as for projectdir.CacheDir.
func RemoveExpired(top string) {
	for _, bin := range binsIn(binsDir(top)) {
		if time.Since(bin.ModTime()) > retention {
			os.RemoveAll(filepath.Join(binsDir(top), bin.Name()))
		}
	}
}

// binsIn returns the bins in a directory, the newest first.
func binsIn(dir string) []fs.FileInfo {
	f, err := os.Open(dir)
	if err != nil {
		return nil
	}
	defer f.Close()

	bins, _ := f.Readdir(-1)
	slices.SortFunc(bins, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	return bins
}

// prune deletes the oldest other bins above maxBytes.
func (b *Bin) prune() {
	all := filepath.Dir(b.dir)
	total := sizeOf(b.dir)

	for _, bin := range binsIn(all) {
		dir := filepath.Join(all, bin.Name())
		if dir == b.dir {
			continue
		}

		total += sizeOf(dir)
		if total > maxBytes {
			os.RemoveAll(dir)
		}
	}
}

func sizeOf(dir string) (bytes int64) {
	filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			bytes += info.Size()
		}
		return nil
	})
	return bytes
}
