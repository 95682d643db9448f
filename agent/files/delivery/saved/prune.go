package saved

import (
	"math"
	"path/filepath"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks/store/tree"
	"github.com/shirou/gopsutil/v4/disk"
)

// retention is how long a bin stays after its last file.
const retention = 7 * 24 * time.Hour

// pruneEveryBytes is how much a bin takes between two checks of the limits.
const pruneEveryBytes = 100 << 20

// Only tests change these.
var (
	// maxBytes bounds all bins of a user.
	maxBytes int64 = 10 << 30
	// alwaysAllowedBytes would not help a full disk.
	alwaysAllowedBytes int64 = 1 << 20

	freeBytes = func(dir string) int64 {
		u, err := disk.Usage(dir)
		if err != nil || u.Total == 0 { // some file systems report no sizes
			return math.MaxInt64
		}
		return int64(min(u.Free, math.MaxInt64))
	}
)

// RemoveExpired deletes the bins whose time is over. top is as for projectdir.CacheDir.
func RemoveExpired(top string) {
	for _, bin := range binsIn(binsDir(top)) {
		if time.Since(bin.LastUse) > retention {
			bin.Remove()
		}
	}
}

// prune enforces the limits. Results take no more than the disk has free. The user's files go only if it is nearly full of them.
func (b *Bin) prune() {
	const nearlyFull = 10 // the saved files take so many times the free space
	RemoveExpired(b.top)

	total := totalBytes(b.all())
	free := max(freeBytes(b.dir), alwaysAllowedBytes)
	if total > free {
		freed := b.deleteResults((total - free + 1) / 2) // what is deleted becomes free
		total -= freed
		free += freed
	}

	if excess := max(total-maxBytes, total/nearlyFull-free); excess > 0 {
		b.free(excess)
	}
}

func (b *Bin) all() []Stored { return binsIn(filepath.Dir(b.Dir())) }

func totalBytes(bins []Stored) (bytes int64) {
	for _, bin := range bins {
		bytes += bin.Bytes()
	}
	return bytes
}

// MakeRoom deletes saved files if an existing directory then has room for some bytes. It returns their size.
func (b *Bin) MakeRoom(dir string, bytes int64) (freed int64) {
	missing := bytes - freeBytes(dir)
	if missing <= 0 || !b.sharesDiskWith(dir) {
		return 0
	}
	return b.free(missing)
}

// MakeMoreRoom is MakeRoom after a write has failed. The disk may then seem to have room, because of a quota.
func (b *Bin) MakeMoreRoom(dir string, bytes int64) (freed int64) {
	if freeBytes(dir) < bytes || !b.sharesDiskWith(dir) {
		return b.MakeRoom(dir, bytes)
	}
	return b.free(bytes)
}

// free deletes results, and then other bins than b, unless these have too few bytes. Those that would hardly help come last.
func (b *Bin) free(bytes int64) (freed int64) {
	freed = b.deleteResults(bytes)

	others := slices.DeleteFunc(b.all(), func(bin Stored) bool { return bin.Dir == b.dir })
	if freed >= bytes || freed+totalBytes(others) < bytes {
		return freed
	}

	for _, minBytes := range []int64{(bytes - freed) / 100, 0} {
		for _, bin := range others {
			if freed >= bytes {
				return freed
			}

			if size := bin.Bytes(); size > minBytes && bin.Remove() == nil {
				freed += size
				b.deletedBins.Add(filepath.Base(bin.Dir))
			}
		}
	}
	return freed
}

func (b *Bin) deleteResults(bytes int64) (freed int64) {
	for _, bin := range b.all() {
		if freed < bytes {
			freed += bin.removeResults()
		}
	}
	return freed
}

// TakeNotes says once if files of the user were deleted before their time.
func (b *Bin) TakeNotes() []note.Note {
	deleted := b.deletedBins
	b.deletedBins = tree.NameList{}

	if deleted.Count == 0 {
		return nil
	}
	return []note.Note{note.New(note.Yielded, "deleted old versions of your files early to free space in %s: %s", filepath.Dir(b.Dir()), deleted)}
}
