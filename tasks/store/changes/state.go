package changes

import (
	"errors"
	"hash/maphash"
	"io"
	"io/fs"
	"os"
	"sync"
	"syscall"

	"github.com/scagent/scagent/tasks/store/filetree"
)

// state is the metadata that the system reports for an entry without opening it. Fields that a
// system lacks are 0.
type state struct {
	mode                    fs.FileMode
	user, group             uint32
	flags                   uint32 //lint:ignore U1000 macOS and Windows set it
	size, modified, changed int64
	device, inode, links    uint64
}

func stateOf(info fs.FileInfo) state {
	s := systemStateOf(info)
	s.mode = info.Mode()
	s.size = info.Size()
	s.modified = info.ModTime().UnixNano()

	if info.IsDir() { // a directory's size, change time and link count depend on its entries
		s.size = 0
		s.changed = 0
		s.links = 0
	}
	return s
}

// seed is secret, so that a task can't craft different contents with the same checksum.
var seed = maphash.MakeSeed()

var buffers = sync.Pool{New: func() any { return new([64 << 10]byte) }}

// sumOf returns a checksum of an entry's attributes and contents. A valid checksum is never 0.
func sumOf(dir *os.Root, name string, mode fs.FileMode) (uint64, error) {
	if mode.Type() == fs.ModeSymlink {
		target, err := dir.Readlink(name)
		return maphash.String(seed, target) | 1, err
	}

	f, err := dir.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have replaced it
	if err != nil {
		return 0, err
	}
	defer f.Close()

	buffer := buffers.Get().(*[64 << 10]byte)
	defer buffers.Put(buffer)

	var sum maphash.Hash
	sum.SetSeed(seed)
	if err := addAttributes(&sum, f, buffer[:]); err != nil {
		return 0, err
	}
	if mode.IsRegular() {
		err = addContents(&sum, f, buffer[:])
	}
	return sum.Sum64() | 1, err
}

func addContents(sum *maphash.Hash, f *os.File, buffer []byte) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if info.Size() >= largeBytes && filetree.HasHoles(info) {
		return errors.New("reading its holes may take hours")
	}

	_, err = io.CopyBuffer(sum, io.LimitReader(f, info.Size()), buffer)
	return err
}
