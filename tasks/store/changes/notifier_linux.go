package changes

import (
	"bytes"
	"encoding/binary"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

const (
	// An open file can be changed without a further event, as by ioctl(2). So each opening counts.
	dirEvents  = unix.IN_CREATE | unix.IN_DELETE | unix.IN_MOVE | unix.IN_ATTRIB | unix.IN_OPEN | unix.IN_ONLYDIR
	fileEvents = unix.IN_ATTRIB | unix.IN_MODIFY | unix.IN_CLOSE_WRITE

	liveDirEvents  = dirEvents&^unix.IN_OPEN | fileEvents
	liveFileEvents = fileEvents | unix.IN_OPEN
)

// assuredLiveWatches is how many watches a Live gets for directories even beyond the share of this process.
const assuredLiveWatches = 8192

// watchID is a watch descriptor of inotify(7).
type watchID int32

const noWatch watchID = 0

// All programs of a user share the limits of inotify. This process takes half of the watches, and a quarter of the instances.
var (
	maxWatches   = sync.OnceValue(func() int64 { return readLimit("max_user_watches") / 2 })
	maxInstances = sync.OnceValue(func() int64 { return readLimit("max_user_instances") / 4 })

	usedWatches, usedInstances atomic.Int64
)

// readLimit returns 0 after an error.
func readLimit(name string) int64 {
	text, _ := os.ReadFile("/proc/sys/fs/inotify/" + name)
	limit, _ := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	return limit
}

// notifier is an instance of inotify.
type notifier struct {
	fd      int
	mounts  int // the table of mounts, which poll(2) reports after each change
	watches map[watchID]bool

	isLive    bool // it ignores mounts, and is outside of the share of instances
	isRefused bool // other programs have taken the remaining watches
	buffer    [16 << 10]byte
}

// newNotifier returns nil if changes below a directory may cause no events, or if this process has its share of instances.
func newNotifier(dir string) *notifier {
	if !isLocal(dir) || usedInstances.Load() >= maxInstances() {
		return nil
	}

	n := openNotifier()
	if n == nil {
		return nil
	}

	var err error
	if n.mounts, err = unix.Open("/proc/self/mountinfo", unix.O_RDONLY|unix.O_CLOEXEC, 0); err != nil {
		unix.Close(n.fd)
		return nil
	}

	usedInstances.Add(1)
	return n
}

// newLiveNotifier returns nil if the user has no instance left.
func newLiveNotifier() *notifier {
	n := openNotifier()
	if n != nil {
		n.isLive = true
	}
	return n
}

func openNotifier() *notifier {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return nil
	}
	return &notifier{fd: fd, watches: map[watchID]bool{}}
}

func isLocal(dir string) bool {
	var system unix.Statfs_t
	err := unix.Statfs(dir, &system)
	return err == nil && system.Type == unix.TMPFS_MAGIC || fsutil.KeepsChangeTimes(dir)
}

// eventsFor returns the events of a further watch, and whether the limits allow it. They keep some watches for directories.
func (n *notifier) eventsFor(isDir bool) (events uint32, isAllowed bool) {
	used := usedWatches.Load()
	limit := maxWatches()

	switch {
	case n.isLive && isDir:
		return liveDirEvents, used < limit || len(n.watches) < assuredLiveWatches
	case n.isLive:
		return liveFileEvents, used < limit/2
	case isDir:
		return dirEvents, used < limit
	}
	return fileEvents, used < limit-limit/10
}

// add returns the watch of an entry, or noWatch.
func (n *notifier) add(path string, isDir bool) watchID {
	events, isAllowed := n.eventsFor(isDir)
	if n.isRefused || !isAllowed {
		return noWatch
	}

	added, err := unix.InotifyAddWatch(n.fd, path, events|unix.IN_DONT_FOLLOW)
	if err != nil {
		n.isRefused = err == unix.ENOSPC
		return noWatch
	}

	id := watchID(added)
	if !n.watches[id] {
		n.watches[id] = true
		usedWatches.Add(1)
	}
	return id
}

func (n *notifier) remove(id watchID) {
	unix.InotifyRmWatch(n.fd, uint32(id)) // an error: the entry is gone
	n.noteEnd(id)
}

func (n *notifier) noteEnd(id watchID) {
	if n.watches[id] {
		delete(n.watches, id)
		usedWatches.Add(-1)
	}
}

// read calls each with the queued events, and reports whether these are all that has happened.
func (n *notifier) read(each func(event)) (isComplete bool) {
	// A process may cause events without end, so only those that are queued now are read.
	queued, err := unix.IoctlGetUint32(n.fd, unix.TIOCINQ)
	isComplete = err == nil && (n.isLive || !n.haveMountsChanged())

	for left := int(queued); left > 0; {
		size, err := unix.Read(n.fd, n.buffer[:])
		if err != nil {
			return false
		}
		left -= size

		for rest := n.buffer[:size]; len(rest) > 0; {
			var mask uint32
			var e event
			e, mask, rest = parseEvent(rest)

			isComplete = isComplete && mask&unix.IN_Q_OVERFLOW == 0
			if e.isEnd {
				n.noteEnd(e.id)
			}
			each(e)
		}
	}
	return isComplete
}

// parseEvent reads a unix.InotifyEvent with its name.
func parseEvent(b []byte) (e event, mask uint32, rest []byte) {
	const maskOffset, lengthOffset = 4, 12

	mask = binary.NativeEndian.Uint32(b[maskOffset:])
	end := unix.SizeofInotifyEvent + binary.NativeEndian.Uint32(b[lengthOffset:])

	e = event{
		id:           watchID(binary.NativeEndian.Uint32(b)),
		child:        string(bytes.TrimRight(b[unix.SizeofInotifyEvent:end], "\x00")),
		isOpening:    mask&unix.IN_OPEN != 0,
		isOfMetadata: mask == unix.IN_ATTRIB,
		isEnd:        mask&unix.IN_IGNORED != 0,
	}
	return e, mask, b[end:]
}

// haveMountsChanged reports a change since its last call. A mount hides entries without an event.
func (n *notifier) haveMountsChanged() bool {
	ready, err := unix.Poll([]unix.PollFd{{Fd: int32(n.mounts), Events: unix.POLLPRI}}, 0)
	return err != nil || ready > 0
}

func (n *notifier) close() {
	unix.Close(n.fd)
	usedWatches.Add(-int64(len(n.watches)))

	if !n.isLive {
		unix.Close(n.mounts)
		usedInstances.Add(-1)
	}
}
