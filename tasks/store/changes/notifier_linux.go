package changes

import (
	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

const (
	// An open file can be changed without causing another event, for example by ioctl(2). So every
	// open is treated as a possible change.
	dirEvents  = unix.IN_CREATE | unix.IN_DELETE | unix.IN_MOVE | unix.IN_ATTRIB | unix.IN_OPEN | unix.IN_ONLYDIR
	fileEvents = unix.IN_ATTRIB | unix.IN_MODIFY | unix.IN_CLOSE_WRITE

	liveDirEvents  = dirEvents&^unix.IN_OPEN | fileEvents
	liveFileEvents = fileEvents | unix.IN_OPEN
)

// assuredLiveWatches lets a Live keep adding directory watches until it has this many, even if the
// process has used up its share of watches.
const assuredLiveWatches = 8192

// watchID is a watch descriptor of inotify(7).
type watchID int32

const noWatch watchID = 0

// notifier owns the inotify watches of one snapshot or of one Live. It is not safe for concurrent
// use.
type notifier struct {
	instance *instance
	inbox    inbox // guarded by instance.mu
	mounts   int   // /proc/self/mountinfo, for which poll(2) reports each change of the mounts
	watches  map[watchID]bool

	isLive    bool // it ignores mounts, and may share its instance
	isRefused bool // other programs have taken the remaining watches
}

// newNotifier returns a notifier for one snapshot of dir. It returns nil if dir's file system may
// not report all changes, or if this process has used up its share of inotify instances.
func newNotifier(dir string) *notifier {
	if !isLocal(dir) {
		return nil
	}

	in := openPrivateInstance()
	if in == nil {
		return nil
	}

	mounts, err := unix.Open("/proc/self/mountinfo", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		in.closePrivate()
		return nil
	}
	return &notifier{instance: in, mounts: mounts, watches: map[watchID]bool{}}
}

// newLiveNotifier returns a notifier for a Live, which may share its inotify instance with others.
// It returns nil if no instance is available.
func newLiveNotifier() *notifier {
	in := liveInstances.join()
	if in == nil {
		return nil
	}

	n := &notifier{instance: in, isLive: true, watches: map[watchID]bool{}}
	in.receive(&n.inbox) // earlier overflows of the instance do not concern it
	return n
}

func isLocal(dir string) bool {
	var system unix.Statfs_t
	err := unix.Statfs(dir, &system)
	return err == nil && system.Type == unix.TMPFS_MAGIC || fsutil.KeepsChangeTimes(dir)
}

// eventsFor returns the event mask for a new watch, and whether the limits allow another watch. The
// limits reserve some watches for directories.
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

// add starts watching path and returns the watch, or noWatch if that fails or a limit is reached.
func (n *notifier) add(path string, isDir bool) watchID {
	events, isAllowed := n.eventsFor(isDir)
	if n.isRefused || !isAllowed {
		return noWatch
	}

	id, err := n.instance.subscribe(&n.inbox, path, events|unix.IN_DONT_FOLLOW)
	if err != nil {
		n.isRefused = err == unix.ENOSPC
		return noWatch
	}

	if !n.watches[id] {
		n.watches[id] = true
		usedWatches.Add(1)
	}
	return id
}

func (n *notifier) remove(id watchID) {
	n.instance.unsubscribe(&n.inbox, id)
	n.noteEnd(id)
}

func (n *notifier) noteEnd(id watchID) {
	if n.watches[id] {
		delete(n.watches, id)
		usedWatches.Add(-1)
	}
}

// read passes every queued event to each. It returns false if events may have been lost, or if the
// mounts have changed.
func (n *notifier) read(each func(event)) (isComplete bool) {
	received := n.instance.receive(&n.inbox)
	haveMountsChanged := !n.isLive && n.haveMountsChanged()

	for _, e := range received.events {
		if e.isEnd {
			n.noteEnd(e.id)
		}
		each(e)
	}
	return !received.hasGap && !haveMountsChanged
}

// haveMountsChanged reports whether the mount table has changed since the last call. A mount hides
// entries without causing an event.
func (n *notifier) haveMountsChanged() bool {
	for {
		// A signal can interrupt poll(2) even when it doesn't wait.
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(n.mounts), Events: unix.POLLPRI}}, 0)
		if err != unix.EINTR {
			return err != nil || ready > 0
		}
	}
}

func (n *notifier) close() {
	if n.isLive {
		liveInstances.leave(n)
	} else {
		unix.Close(n.mounts)
		n.instance.closePrivate()
	}

	usedWatches.Add(-int64(len(n.watches)))
}
