package changes

import (
	"cmp"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// These bound the cost of a live snapshot, see the package comment.
const (
	maxWatchedSmallFiles = 1024
	smallBytes           = 1 << 20
	maxCheckedOpenings   = 16
	maxSmallReadings     = 2
)

// Live makes the snapshots of the directories in which one process keeps running. One goroutine at a time may use them all.
type Live struct {
	queue *queue // nil: the system reports no changes
}

// LiveDir describes such a directory.
type LiveDir struct {
	Root        *os.Root
	Overlay     string                 // the path of the overlay whose upper layer it is; may be empty
	TrustsTimes bool                   // from TimesShowWrites
	Skips       func(name string) bool // selects entries that are never recorded or reported

	// Earlier has sums that are still right, which saves reading their files. It may be nil.
	Earlier *Snapshot
}

// NewLive returns a Live without snapshots. The caller closes it.
func NewLive() *Live {
	if n := newLiveNotifier(); n != nil {
		return &Live{queue: &queue{notifier: n}}
	}
	return &Live{}
}

// Record returns a snapshot with all entries of a directory.
func (l *Live) Record(dir LiveDir) (*Snapshot, error) {
	// Without events, each comparison would have to read all files.
	usesSums := !dir.TrustsTimes && l.queue != nil && isLocal(dir.Root.Name())

	s := New(!usesSums)
	s.live = &dir
	if l.queue != nil {
		s.watch = l.queue.newWatch(s)
	}

	err := s.RecordAll(dir.Root)
	s.live.Earlier = nil
	return s, err
}

// Close ends the watches. Later comparisons scan the directories.
func (l *Live) Close() {
	if l.queue == nil {
		return
	}

	for _, w := range l.queue.watches {
		w.snapshot.watch = nil
	}
	l.queue.notifier.close()
	l.queue = nil
}

func (s *Snapshot) isLive() bool { return s.live != nil }

func (s *Snapshot) skips(name string) bool { return s.isLive() && s.live.Skips(name) }

// earlierSum returns 0 unless LiveDir.Earlier has a file in the same state.
func (s *Snapshot) earlierSum(name string, present state) uint64 {
	if !s.isLive() || s.live.Earlier == nil {
		return 0
	}

	if r := s.live.Earlier.records[name]; r != nil && r.state == present {
		return r.sum
	}
	return 0
}

// wantsWatch reports whether an entry gets a watch of its own.
func (w *watch) wantsWatch(r *record) bool {
	switch {
	case r.state.links > 1:
		return false
	case !w.snapshot.isLive() || r.state.mode.IsDir():
		return true
	}
	return r.state.size >= smallBytes || len(w.names) < maxWatchedSmallFiles
}

// watchInOverlay adds the second watch of a directory, and reports false if that fails. Older kernels report a write only in the
// overlay, and a copy from below only in the layer.
func (w *watch) watchInOverlay(name string) bool {
	live := w.snapshot.live
	if live == nil || live.Overlay == "" {
		return true
	}

	id := w.notifier.add(pathBelow(live.Overlay, name), true)
	if id != noWatch {
		w.names[id] = name
	}
	return id != noWatch
}

// noteLive records an event about an entry of a live snapshot.
func (w *watch) noteLive(name string, e event) {
	r := w.snapshot.records[name]
	if e.isOpening {
		if r != nil && r.mayStayMapped() {
			w.opened[name] = r.state.size
		}
		return
	}

	w.suspects[name] = true
	if r != nil {
		r.isQuiet = false
		r.mayBeWritten = r.mayBeWritten || !e.isOfMetadata
	}
}

// IsIntact reports whether a file that Compare has just found changed is known to differ only in its change time and its
// number of names. A hard link has that effect, and so has a chmod to the same mode.
func (s *Snapshot) IsIntact(root *os.Root, name string) bool {
	r := s.records[name]
	if !s.seesAllWrites(r) || r.mayBeWritten {
		return false
	}

	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have replaced it
	if err != nil {
		return false
	}
	defer f.Close()

	info, err := f.Stat()
	if err != nil {
		return false
	}

	present := stateOf(info)
	present.changed = r.state.changed
	present.links = r.state.links
	return present == r.state && !fsutil.HasWriter(f) && !hasAttributes(f)
}

// seesAllWrites reports whether a file has a watch of its own, which serves all of its names. r may be nil.
func (s *Snapshot) seesAllWrites(r *record) bool {
	if !s.isLive() || s.watch == nil || s.live.Overlay != "" { // see watchInOverlay
		return false
	}
	return r != nil && r.state.mode.IsRegular() && r.watch != noWatch
}

// mayStayMapped reports whether an opening is worth a check for writers, which costs as much as reading a small file.
func (r *record) mayStayMapped() bool {
	return r.state.mode.IsRegular() && (r.state.size >= smallBytes || r.readings < maxSmallReadings)
}

// isIdle reports whether nothing has happened in a live snapshot.
func (w *watch) isIdle() bool {
	return w != nil && w.snapshot.isLive() && !w.hasDoubt && len(w.suspects)+len(w.opened)+len(w.writable) == 0
}

// suspectWritable finds the files that are still open for writing. A write through their memory maps causes no event.
func (w *watch) suspectWritable(root *os.Root) {
	if w == nil {
		return
	}

	opened := slices.SortedFunc(maps.Keys(w.opened), func(a, b string) int { return cmp.Compare(w.opened[b], w.opened[a]) })
	clear(w.opened)
	for _, name := range opened[:min(len(opened), maxCheckedOpenings)] {
		w.writable[name] = true
	}

	for name := range w.writable {
		if hasWriter(root, name) {
			w.noteLive(name, event{})
			continue
		}

		delete(w.writable, name)
		if r := w.snapshot.records[name]; r != nil {
			r.readings = min(r.readings+1, maxSmallReadings)
		}
	}
}

func hasWriter(root *os.Root, name string) bool {
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have replaced it
	if err != nil {
		return false
	}
	defer f.Close()

	return fsutil.HasWriter(f)
}

// compareLiveSuspects is compareSuspects, but a directory that is removed or replaced causes a scan only of itself.
func (c *comparison) compareLiveSuspects(parents *parentDirs, names []string) error {
	scanned := map[string]bool{}
	for _, name := range names {
		if name == "." || c.skips(name) || !c.IsDir(path.Dir(name)) || isBelowAny(name, scanned) {
			continue
		}
		if c.IsLinked(name) { // its other names have no events
			return errDoubt
		}

		if err := c.compareSuspect(parents, name); err == nil {
			continue
		}
		if err := c.scanDir(parents, name); err != nil {
			return err
		}
		scanned[name] = true
	}

	if len(scanned) == 0 {
		return nil
	}
	for name, r := range c.records {
		if r.seenIn != c.passes && (scanned[name] || isBelowAny(name, scanned)) {
			c.add(name, Removed)
		}
	}
	return nil
}

// scanDir compares whatever is in the place of a recorded directory.
func (c *comparison) scanDir(parents *parentDirs, name string) error {
	parent, err := parents.open(name)
	if err != nil {
		return err
	}

	info, err := parent.Lstat(path.Base(name))
	if os.IsNotExist(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return c.visit(parent, name, info)
}

func isBelowAny(name string, dirs map[string]bool) bool {
	for {
		slash := strings.LastIndexByte(name, '/')
		if slash < 0 {
			return false
		}

		name = name[:slash]
		if dirs[name] {
			return true
		}
	}
}
