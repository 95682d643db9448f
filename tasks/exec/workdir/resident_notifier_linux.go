package workdir

import (
	"encoding/binary"
	"maps"
	"slices"

	"golang.org/x/sys/unix"
)

const (
	// maxWatches bounds the watches for one process, because all programs of the agent's user share a limit.
	maxWatches = 8192

	watchedEvents = unix.IN_CREATE | unix.IN_DELETE | unix.IN_MOVE | unix.IN_MODIFY | unix.IN_ATTRIB | unix.IN_CLOSE_WRITE

	// nameLengthOffset is the position of unix.InotifyEvent.Len. The event begins with the number of its watch.
	nameLengthOffset = 12
	maskOffset       = 4
)

// notifier learns from inotify(7) which directories have changed. That takes one system call if none has.
type notifier struct {
	fd     int // negative: the kernel has refused an instance or a watch
	dirs   map[int]*knownDir
	buffer [4096]byte
}

func newNotifier() *notifier {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		fd = -1
	}
	return &notifier{fd: fd, dirs: map[int]*knownDir{}}
}

// watch reports changes at path as those of dir, unless it returns false.
func (n *notifier) watch(path string, dir *knownDir) bool {
	if n.fd < 0 || len(n.dirs) == maxWatches {
		return false
	}

	watch, err := unix.InotifyAddWatch(n.fd, path, watchedEvents|unix.IN_ONLYDIR)
	if err != nil {
		n.close() // the user may have no watches left, and other programs need some
		return false
	}

	n.dirs[watch] = dir
	return true
}

// changed returns the directories that may have changed since its last call, if it knows them.
func (n *notifier) changed() (dirs []*knownDir, known bool) {
	if n.fd < 0 {
		return nil, false
	}

	// A process may cause events without end, so only those that are queued now are read.
	queued, err := unix.IoctlGetUint32(n.fd, unix.TIOCINQ)
	if err != nil || queued == 0 {
		return nil, err == nil
	}

	changed := map[*knownDir]bool{}
	for left := int(queued); left > 0; {
		size, err := unix.Read(n.fd, n.buffer[:])
		if err != nil {
			return nil, false
		}
		left -= size

		for events := n.buffer[:size]; len(events) > 0; {
			watch := int32(binary.NativeEndian.Uint32(events))
			changed[n.dirs[int(watch)]] = true
			if mask := binary.NativeEndian.Uint32(events[maskOffset:]); mask&unix.IN_IGNORED != 0 { // its directory is gone
				delete(n.dirs, int(watch))
			}
			events = events[unix.SizeofInotifyEvent+binary.NativeEndian.Uint32(events[nameLengthOffset:]):]
		}
	}

	if hasOverflowed := changed[nil]; hasOverflowed {
		return slices.Collect(maps.Values(n.dirs)), true
	}
	return slices.Collect(maps.Keys(changed)), true
}

func (n *notifier) close() {
	if n.fd >= 0 {
		unix.Close(n.fd)
		n.fd = -1
	}
}
