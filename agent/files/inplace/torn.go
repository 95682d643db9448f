package inplace

import (
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"
)

// A delivery that only adds files is synced afterwards, together with others. So a power cut can keep its record and lose
// the contents of its files. The checksums in the record reveal that.

// maxCheckedBytes is the size from which a sync costs less than the checksums.
const maxCheckedBytes = 16 << 20

// addChecksums reads the staged files, or else sets IsLarge.
func (c *Changes) addChecksums(stage string) {
	var bytes int64
	for _, e := range c.Entries {
		bytes += e.Size
	}
	if c.IsLarge = bytes > maxCheckedBytes; c.IsLarge {
		return
	}

	for i := range c.Entries {
		if e := &c.Entries[i]; e.Mode.IsRegular() {
			e.Checksum = checksumOf(filepath.Join(stage, e.Staged))
		}
	}
}

// checksumOf is not 0. A file that cannot be read counts as empty.
func checksumOf(file string) uint64 {
	const isKnown = 1 << 32

	sum := crc32.NewIEEE()
	if f, err := os.Open(file); err == nil {
		io.Copy(sum, f) // after an error, the sum differs
		f.Close()
	}
	return isKnown | uint64(sum.Sum32())
}

// dropTornFiles removes the entries whose files have lost contents, and reports whether the delivery may lack any. The
// files stay, so that they are found again after a further kill.
func (c *Changes) dropTornFiles(top, stage string) (isIncomplete bool) {
	c.Entries = slices.DeleteFunc(c.Entries, func(e Entry) bool {
		if !e.Mode.IsRegular() || checkName(&e) != nil {
			return false
		}

		file := filepath.Join(stage, filepath.Base(e.Staged))
		isStaged := exists(file)
		if !isStaged {
			file = filepath.Join(top, e.Name)
		}

		info, err := os.Lstat(file)
		switch {
		case err != nil, !info.Mode().IsRegular(), !isStaged && !info.ModTime().Equal(e.ModTime): // the user has changed it
			return false
		case e.Checksum == 0: // a record of release 7
			isIncomplete = isIncomplete || info.Size() == 0
			return false
		case checksumOf(file) == e.Checksum:
			return false
		}

		isIncomplete = true
		return true
	})
	return isIncomplete
}
