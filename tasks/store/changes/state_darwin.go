package changes

import (
	"hash/maphash"
	"io/fs"
	"os"
	"syscall"
)

func systemStateOf(info fs.FileInfo) state {
	st := info.Sys().(*syscall.Stat_t)
	return state{user: st.Uid, group: st.Gid, flags: st.Flags, changed: st.Ctimespec.Nano(), device: uint64(st.Dev), inode: st.Ino, links: uint64(st.Nlink)}
}

func addAttributes(sum *maphash.Hash, f *os.File, buffer []byte) error {
	return addExtendedAttributes(sum, f, buffer)
}
