package changes

import (
	"cmp"
	"io/fs"
	"time"
)

// Stamp is the state of a file, a directory or a symbolic link, without its contents. Each write or replacement changes it, if the
// file system keeps change times and the last change is old enough (see IsSettled).
//
// Compare stamps with their methods, which differ in the fields that count:
//
//	                    Mode  Size  Modified  Changed  Inode  Device
//	HasSameModeAndSize  x     x
//	HasSameSizeAndTime        x     x
//	LooksUnchanged      x     x     files
//	IsUnchanged         x     x     files     x        x
//	IsSameVersion             x     x         x        x      x
type Stamp struct {
	Mode     fs.FileMode
	Size     int64 // StampOf gives 0 for a directory
	Modified int64 // in Unix nanoseconds
	Changed  int64 // in Unix nanoseconds; 0 for a directory, or if the system does not report it

	Device, Inode uint64 // 0 if the system does not report them
}

// HasFurtherNames reports whether info, a result of Lstat, describes a file with more than one hard
// link. It returns false if the system does not report link counts.
func HasFurtherNames(info fs.FileInfo) bool { return stateOf(info).links > 1 }

// StampOf returns the Stamp for info, a result of Lstat.
func StampOf(info fs.FileInfo) Stamp {
	s := stateOf(info)
	return Stamp{Mode: s.mode, Size: s.size, Modified: s.modified, Changed: s.changed, Device: s.device, Inode: s.inode}
}

// LastChange returns the change time, or else the modification time.
func (s Stamp) LastChange() time.Time { return time.Unix(0, cmp.Or(s.Changed, s.Modified)) }

// LooksLikeSameFile reports whether two stamps belong to one file, even an edited one, or to a file and its exact copy.
func (s Stamp) LooksLikeSameFile(other Stamp) bool {
	hasSameInode := s.Inode != 0 && s.Inode == other.Inode && s.Device == other.Device
	return hasSameInode || s.Size == other.Size && s.Modified == other.Modified
}

// HasSameModeAndSize reports whether both stamps have the same mode and size. It is for callers
// that also compare the contents.
func (s Stamp) HasSameModeAndSize(other Stamp) bool {
	return s.Mode == other.Mode && s.Size == other.Size
}

// HasSameSizeAndTime reports whether both stamps have the same size and modification time. It
// ignores the mode.
func (s Stamp) HasSameSizeAndTime(other Stamp) bool {
	return s.Size == other.Size && s.Modified == other.Modified
}

// LooksUnchanged reports whether both stamps have the same mode, size and modification time, so it
// accepts a copy that preserved that time. For a directory it compares only the mode, because
// temporary files change a directory's time.
func (s Stamp) LooksUnchanged(other Stamp) bool {
	if s.Mode != other.Mode {
		return false
	}
	return s.Mode.IsDir() || s.HasSameSizeAndTime(other)
}

// IsUnchanged reports whether LooksUnchanged is true and the change time and inode are also the
// same. So it also detects a replaced file, and a write that restored the modification time.
func (s Stamp) IsUnchanged(other Stamp) bool {
	return s.LooksUnchanged(other) && s.Changed == other.Changed && s.Inode == other.Inode
}

// IsSameVersion reports whether both stamps describe the same entry, with no write in between.
// Adding an entry to a directory counts as a write to that directory.
func (s Stamp) IsSameVersion(other Stamp) bool {
	isSameEntry := s.Device == other.Device && s.Inode == other.Inode
	return isSameEntry && s.HasSameSizeAndTime(other) && s.Changed == other.Changed
}
