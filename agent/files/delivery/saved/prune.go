package saved

import (
	"math"
	"path/filepath"
	"slices"
	"time"

	"github.com/shirou/gopsutil/v4/disk"

	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// retention is how long a bin is kept after a file was last added to it, size limits permitting.
const retention = 7 * 24 * time.Hour

// pruneEveryBytes is how many bytes can be added to a bin before the size limits are checked again.
const pruneEveryBytes = 100 << 20

// Only tests change these.
var (
	// maxBytes limits the total size of a user's bins.
	maxBytes int64 = 10 << 30
	// alwaysAllowedBytes is how much the bins may hold even on a full disk, because deleting so
	// little wouldn't help.
	alwaysAllowedBytes int64 = 1 << 20

	freeBytes = func(dir string) int64 {
		u, err := disk.Usage(dir)
		if err != nil || u.Total == 0 { // some file systems report no sizes
			return math.MaxInt64
		}
		return int64(min(u.Free, math.MaxInt64))
	}
)

// RemoveExpired deletes the bins that haven't been used for seven days. top is the project
// directory, which matters only if the user has no cache directory.
func RemoveExpired(top string) {
	for _, bin := range binsIn(binsDir(top)) {
		if time.Since(bin.LastUse) > retention {
			bin.Remove()
		}
	}
}

// prune deletes backups to enforce the limits on age and size. Backups of job results are deleted
// once the bins are larger than the disk's free space. The user's own files are deleted early only
// if the bins exceed maxBytes, or nearly fill the disk.
func (b *Bin) prune() {
	const nearlyFull = 10 // the ratio of backups to free space at which the disk is nearly full
	RemoveExpired(b.top)

	total := totalBytes(b.all())
	free := max(freeBytes(b.dir), alwaysAllowedBytes)
	if total > free {
		freed := b.deleteResults((total - free + 1) / 2) // half the gap, because deleting also adds free space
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

// MakeRoom deletes backups to make the given number of bytes available in dir, which must exist. It
// does nothing if the bins are on another disk, and deletes the user's own files only if that frees
// enough. It returns the number of bytes freed.
func (b *Bin) MakeRoom(dir string, bytes int64) (freed int64) {
	missing := bytes - freeBytes(dir)
	if missing <= 0 || !b.sharesDiskWith(dir) {
		return 0
	}
	return b.free(missing)
}

// MakeMoreRoom deletes backups after a write has failed for lack of space. Unlike MakeRoom, it does
// so even if the disk seems to have enough free space, because the cause may be a quota.
func (b *Bin) MakeMoreRoom(dir string, bytes int64) (freed int64) {
	if freeBytes(dir) < bytes || !b.sharesDiskWith(dir) {
		return b.MakeRoom(dir, bytes)
	}
	return b.free(bytes)
}

// free tries to free the given number of bytes, and returns how many it freed. It deletes backups
// of job results first. Then it deletes whole bins other than b, but only if that can reach the
// goal. Bins that are too small to help much are deleted last.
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

// TakeNotes returns a note if backups of the user's files were deleted early since the last call.
func (b *Bin) TakeNotes() []note.Note {
	deleted := b.deletedBins
	b.deletedBins = filetree.NameList{}

	if deleted.Count == 0 {
		return nil
	}
	return []note.Note{note.New(note.Yielded, "deleted old versions of your files early to free space in %s: %s", filepath.Dir(b.Dir()), deleted)}
}
