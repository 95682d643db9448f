package changes

import (
	"cmp"
	"io/fs"
	"time"
)

// Stamp is the part of an entry's state that each write or replacement changes, if the file system keeps change times.
type Stamp struct {
	Size, Modified int64
	Changed        int64 // 0 for a directory, and if the system does not say it
	Device, Inode  uint64
}

// StampOf returns the stamp in the result of Lstat.
func StampOf(info fs.FileInfo) Stamp {
	s := stateOf(info)
	return Stamp{Size: s.size, Modified: s.modified, Changed: s.changed, Device: s.device, Inode: s.inode}
}

// LastChange returns the change time, or else the modification time.
func (s Stamp) LastChange() time.Time { return time.Unix(0, cmp.Or(s.Changed, s.Modified)) }
