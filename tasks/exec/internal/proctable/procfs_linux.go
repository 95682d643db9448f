package proctable

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// keptFile is a file that is opened once and kept open. This lets a search work even when no more
// files can be opened, for example because there are too many processes.
type keptFile struct {
	path string

	mu     sync.Mutex // guards the fields below, and the position of the file
	fd     int
	isOpen bool
}

var (
	procDir    = keptFile{path: "/proc"}
	lastIDFile = keptFile{path: "/proc/sys/kernel/ns_last_pid"}
)

// use calls do with the file's descriptor, opening the file if necessary. If the file can't be
// opened, use does nothing, and the next call tries again.
func (f *keptFile) use(do func(fd int)) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if !f.isOpen {
		fd, err := unix.Open(f.path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err != nil {
			return
		}
		f.fd = fd
		f.isOpen = true
	}
	do(f.fd)
}

// Open opens the files in /proc that the table needs. Call it early, before file descriptors can
// run out. A file that fails to open is tried again when it is used.
func Open() {
	procDir.use(func(int) {})
	lastIDFile.use(func(int) {})
}

// isOwnProc reports whether /proc shows the ids that the system calls of this process use.
var isOwnProc = sync.OnceValue(func() bool {
	self, _ := os.Readlink("/proc/self")
	return self == strconv.Itoa(os.Getpid())
})

func readLastID() (id int, ok bool) {
	if !isOwnProc() {
		return 0, false
	}

	lastIDFile.use(func(fd int) {
		var b [32]byte
		if n, err := unix.Pread(fd, b[:], 0); err == nil {
			id, _ = strconv.Atoi(string(bytes.TrimSpace(b[:n])))
		}
	})
	return id, id > 0
}

// readCensus reads the kernel's process counters. It returns the zero value if any of them can't be
// read.
func readCensus() census {
	limit, hasLimit := numberAfter("", "/proc/sys/kernel/pid_max")
	tasks, hasTasks := numberAfter("/", "/proc/loadavg")
	forks, hasForks := numberAfter("\nprocesses ", "/proc/stat")

	if !hasLimit || !hasTasks || !hasForks {
		return census{}
	}
	return census{limit: limit, tasks: tasks, forks: forks}
}

// numberAfter returns the number that follows the first occurrence of a label in a file.
func numberAfter(label, file string) (int, bool) {
	text, _ := os.ReadFile(file)
	_, rest, _ := strings.Cut(string(text), label)

	var n int
	_, err := fmt.Sscan(rest, &n)
	return n, err == nil
}

// inodeOf returns the inode number of a process's directory, or 0.
func inodeOf(pid int) uint64 {
	var st unix.Stat_t
	if err := unix.Stat("/proc/"+strconv.Itoa(pid), &st); err != nil {
		return 0
	}
	return st.Ino
}

// PIDs lists the ids of all processes in rising order, without the table.
func PIDs() []int { return slices.Sorted(maps.Keys(listInodes())) }

// listInodes returns the inode numbers of all processes, by id. It returns nothing after an error.
func listInodes() map[int]uint64 {
	inodes := make(map[int]uint64)
	procDir.use(func(fd int) {
		unix.Seek(fd, 0, io.SeekStart) // cannot fail for a directory

		buf := make([]byte, 16<<10)
		for {
			n, err := unix.Getdents(fd, buf)
			switch {
			case err == unix.EINTR:
			case err != nil:
				clear(inodes)
				return
			case n == 0:
				return
			default:
				addInodes(inodes, buf[:n])
			}
		}
	})
	return inodes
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
