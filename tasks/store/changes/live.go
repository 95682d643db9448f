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

// These limit the cost of a live snapshot: how many small files get their own watch, what counts as
// small, how many opened files are checked for writers, and how often a small file is checked.
const (
	maxWatchedSmallFiles = 1024
	smallBytes           = 1 << 20
	maxCheckedOpenings   = 16
	maxSmallReadings     = 2
)

// Live makes snapshots of directories in which a process keeps running, such as an interpreter
// between calls. Only one goroutine at a time may use a Live and its snapshots.
type Live struct {
	queue *queue // nil if the system doesn't report changes
}

// LiveDir describes a directory for Live.Record.
type LiveDir struct {
	Root        *os.Root
	Overlay     string                 // if Root is an overlay's upper layer, the path of that overlay
	TrustsTimes bool                   // from TimesShowWrites
	Skips       func(name string) bool // selects entries that are never recorded or reported

	// Earlier is a previous snapshot whose checksums are reused for unchanged files, which saves
	// reading them. It may be nil.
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

// earlierSum returns the checksum that LiveDir.Earlier recorded for a file, if the file is still in
// the same state. Otherwise it returns 0.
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

// watchInOverlay also watches a directory through the overlay, if there is one, and returns false
// if that fails. Both watches are needed, because older kernels report a write only in the overlay,
// and a copy-up only in the upper layer.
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

// IsIntact reports whether a file that Compare has just reported as changed is known to differ only
// in its change time and link count. Creating a hard link has that effect, and so does a chmod to
// the same mode.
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

// seesAllWrites reports whether r is a file with its own watch, which reports writes through any of
// its hard links. r may be nil.
func (s *Snapshot) seesAllWrites(r *record) bool {
	if !s.isLive() || s.watch == nil || s.live.Overlay != "" { // in an overlay, the file's own watch may miss writes
		return false
	}
	return r != nil && r.state.mode.IsRegular() && r.watch != noWatch
}

// mayStayMapped reports whether a file that was opened is worth checking for writers. The check
// costs as much as reading a small file.
func (r *record) mayStayMapped() bool {
	return r.state.mode.IsRegular() && (r.state.size >= smallBytes || r.readings < maxSmallReadings)
}

// isIdle reports whether nothing has happened in a live snapshot.
func (w *watch) isIdle() bool {
	return w != nil && w.snapshot.isLive() && !w.hasDoubt && len(w.suspects)+len(w.opened)+len(w.writable) == 0
}

// suspectWritable marks the files that are still open for writing as possibly changed, because a
// write through a memory map causes no event.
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

// compareLiveSuspects compares the named entries of a live snapshot. If a directory was removed or
// replaced, it scans only that directory, whereas an ordinary snapshot is then scanned in full.
func (c *comparison) compareLiveSuspects(parents *Parents, names []string) error {
	scanned := map[string]bool{}
	for _, name := range names {
		if name == "." || c.skips(name) || !c.IsDir(path.Dir(name)) || isBelowAny(name, scanned) {
			continue
		}
		if c.IsLinked(name) { // its other hard links get no events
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

// scanDir compares whatever is now at the path of a recorded directory, and everything below it.
func (c *comparison) scanDir(parents *Parents, name string) error {
	parent, err := parents.Of(name)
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
