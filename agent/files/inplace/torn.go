package inplace

import (
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"
)

// A small delivery that only adds files is synced afterwards, together with other deliveries. A
// power cut can therefore keep its record but lose the contents of its files. The checksums in the
// record detect that.

// maxCheckedBytes is the total size above which syncing a delivery is cheaper than computing its
// checksums.
const maxCheckedBytes = 16 << 20

// addChecksums sets the Checksum of each staged file. If the files exceed maxCheckedBytes, it sets
// IsLarge instead.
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

// checksumOf returns the CRC-32 of a file with an extra bit set, so that the result is never 0. An
// unreadable file is treated as empty.
func checksumOf(file string) uint64 {
	const isKnown = 1 << 32

	sum := crc32.NewIEEE()
	if f, err := os.Open(file); err == nil {
		io.Copy(sum, f) // a read error just yields a different sum
		f.Close()
	}
	return isKnown | uint64(sum.Sum32())
}

// dropTornFiles drops the entries whose files lost their contents in a power cut, and reports
// whether the delivery may now be incomplete. It leaves the damaged files on disk, so that they are
// detected again if this command is killed too.
func (c *Changes) dropTornFiles(top, stage string) (isIncomplete bool) {
	c.Entries = slices.DeleteFunc(c.Entries, func(e Entry) bool {
		if !e.Mode.IsRegular() || e.Staged == "" || checkName(&e) != nil {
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
		case e.Checksum == 0: // a record without checksums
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
