package changes

import (
	"hash/maphash"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

func systemStateOf(info fs.FileInfo) state {
	st := info.Sys().(*syscall.Stat_t)
	return state{user: st.Uid, group: st.Gid, changed: st.Ctim.Nano(), device: uint64(st.Dev), inode: st.Ino, links: uint64(st.Nlink)}
}

// layoutFlags are the flags of chattr(1) that ext4 sets when a directory grows: index, extents and inline data.
const layoutFlags = 0x1000 | 0x80000 | 0x10000000

func flagsOf(f *os.File) uint32 {
	flags, _ := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS) // an error means that the file system has no flags
	return flags &^ layoutFlags
}

func addAttributes(sum *maphash.Hash, f *os.File, buffer []byte) error {
	maphash.WriteComparable(sum, flagsOf(f))
	return addExtendedAttributes(sum, f, buffer)
}

// hasAttributes reports whether a file may have flags of chattr(1) or extended attributes.
func hasAttributes(f *os.File) bool {
	size, err := unix.Flistxattr(int(f.Fd()), nil)
	lacksExtended := size == 0 || err == unix.ENOTSUP
	return !lacksExtended || flagsOf(f) != 0
}
