package changes

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync"

	"golang.org/x/sys/unix"
)

// maxWaitingEvents limits how many events may pile up in an inbox while other notifiers read the
// shared instance. Further events are dropped, which causes a scan.
const maxWaitingEvents = 16384

// instance is an inotify instance, which several notifiers may share. Whichever notifier reads it
// delivers each event to the inboxes that have subscribed to that watch.
type instance struct {
	fd    int // constant
	users int // guarded by instancePool.mu

	// mu guards the fields below, and the inboxes. It is held over system calls, none of which waits for events.
	mu          sync.Mutex
	subscribers map[watchID][]*inbox // the kernel has one watch for each inode
	overflows   int                  // how often the kernel's queue has lost events
	buffer      [16 << 10]byte
}

// inbox has the events that a notifier has not yet received.
type inbox struct {
	events    []event
	hasGap    bool // an event may be lost
	overflows int  // the instance's overflow count at the last receive
}

// openInstance creates an inotify instance. It returns nil if that fails, as when the user's limit
// is reached.
func openInstance() *instance {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return nil
	}

	usedInstances.Add(1)
	return &instance{fd: fd, subscribers: map[watchID][]*inbox{}}
}

func (in *instance) close() {
	unix.Close(in.fd)
	usedInstances.Add(-1)
}

// subscribe watches path, and delivers its events to the inbox to. All subscribers of an inode must
// ask for the same events.
func (in *instance) subscribe(to *inbox, path string, events uint32) (watchID, error) {
	in.mu.Lock()
	defer in.mu.Unlock()

	added, err := unix.InotifyAddWatch(in.fd, path, events)
	if err != nil {
		return noWatch, err
	}

	id := watchID(added)
	if !slices.Contains(in.subscribers[id], to) {
		in.subscribers[id] = append(in.subscribers[id], to)
	}
	return id, nil
}

// unsubscribe stops delivering a watch's events to an inbox. If that was the last subscriber, it
// removes the watch.
func (in *instance) unsubscribe(from *inbox, id watchID) {
	in.mu.Lock()
	defer in.mu.Unlock()

	others := slices.DeleteFunc(in.subscribers[id], func(each *inbox) bool { return each == from })
	if len(others) > 0 {
		in.subscribers[id] = others
		return
	}

	delete(in.subscribers, id)
	unix.InotifyRmWatch(in.fd, uint32(id)) // an error means that the entry is already gone
}

// receive reads the kernel's queue, and then empties an inbox and returns its contents.
func (in *instance) receive(own *inbox) inbox {
	in.mu.Lock()
	defer in.mu.Unlock()

	err := in.readLocked(own)

	received := *own
	received.hasGap = own.hasGap || err != nil || own.overflows != in.overflows
	*own = inbox{overflows: in.overflows}
	return received
}

func (in *instance) readLocked(reader *inbox) error {
	// A process may cause events without end, so only those that are queued now are read.
	queued, err := unix.IoctlGetUint32(in.fd, unix.TIOCINQ)
	if err != nil {
		return err
	}

	for left := int(queued); left > 0; {
		size, err := unix.Read(in.fd, in.buffer[:])
		if err != nil {
			return err
		}
		left -= size

		for rest := in.buffer[:size]; len(rest) > 0; {
			var mask uint32
			var e event
			e, mask, rest = parseEvent(rest)

			if mask&unix.IN_Q_OVERFLOW != 0 {
				in.overflows++
			}
			in.deliverLocked(e, reader)
		}
	}
	return nil
}

func (in *instance) deliverLocked(e event, reader *inbox) {
	for _, to := range in.subscribers[e.id] {
		if to == reader || len(to.events) < maxWaitingEvents {
			to.events = append(to.events, e)
		} else {
			to.hasGap = true
		}
	}

	if e.isEnd {
		delete(in.subscribers, e.id)
	}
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
