package process

import (
	"encoding/binary"
	"io"
	"strconv"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// sighting says since when a process is known. The directory of a process in /proc has an inode number that
// the next process with its id does not get.
type sighting struct {
	inode uint64
	first time.Time // the process had started by then
}

// sightings are the processes of the latest search, by id.
type sightings map[int]sighting

// next returns the sightings after a listing of /proc that ended at the given time.
func (known sightings) next(inodes map[int]uint64, now time.Time) sightings {
	const unknownInode = 1 // the kernel lists this number if it is short of memory

	next := make(sightings, len(inodes))
	for pid, inode := range inodes {
		s, seen := known[pid]
		if !seen || s.inode != inode || inode <= unknownInode {
			s = sighting{inode: inode, first: now}
		}
		next[pid] = s
	}
	return next
}

// startedBefore reports whether a process is known to be older than t.
func (known sightings) startedBefore(pid int, t time.Time) bool {
	s, seen := known[pid]
	return seen && s.first.Before(t)
}

// procInodes returns the inode numbers of all processes, by id.
func procInodes() map[int]uint64 {
	procPosition.Lock()
	defer procPosition.Unlock()

	proc, err := procDir()
	if err != nil {
		return nil
	}
	proc.Seek(0, io.SeekStart)

	inodes := make(map[int]uint64)
	buf := make([]byte, 16<<10)
	for {
		n, err := unix.Getdents(int(proc.Fd()), buf)
		if err == unix.EINTR {
			continue
		}
		if n <= 0 {
			return inodes
		}
		addInodes(inodes, buf[:n])
	}
}

// addInodes adds the processes among the entries that getdents(2) has returned.
func addInodes(inodes map[int]uint64, entries []byte) {
	const (
		inodeAt  = unsafe.Offsetof(unix.Dirent{}.Ino)
		lengthAt = unsafe.Offsetof(unix.Dirent{}.Reclen)
		nameAt   = unsafe.Offsetof(unix.Dirent{}.Name)
	)

	for len(entries) > 0 {
		length := binary.NativeEndian.Uint16(entries[lengthAt:])
		name := unix.ByteSliceToString(entries[nameAt:length])
		if pid, err := strconv.Atoi(name); err == nil {
			inodes[pid] = binary.NativeEndian.Uint64(entries[inodeAt:])
		}
		entries = entries[length:]
	}
}
