package changes

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
)

// drainInterval is how many entries are read before the event queue is drained again, because
// reading entries causes events too.
const drainInterval = 256

// errDoubt means that the events aren't enough to tell what has changed, so the whole directory
// must be scanned.
var errDoubt = errors.New("the events do not explain the directory")

// watch uses inotify events to track which entries of a snapshot may differ from their records.
// These entries are called suspects. On a nil *watch, drain, noteRead, forget and
// suspectWritable do nothing, and isIdle returns false.
type watch struct {
	*queue
	snapshot *Snapshot

	names    map[watchID]string
	suspects map[string]bool // an entry stays a suspect until it is found to match its record
	// unwatched has the files whose changes may cause no event.
	unwatched map[string]bool
	// hasDoubt says that an event may be lost, or that a directory is not watched.
	hasDoubt bool

	// Only a live snapshot fills these: files that were opened, and files that are still open for
	// writing.
	opened   map[string]int64 // the values are file sizes
	writable map[string]bool

	reads int // counts the entries read, for noteRead
}

// queue distributes one notifier's events to several watches. A user can have only a few inotify
// instances, so the snapshots of a Live share one notifier.
type queue struct {
	notifier *notifier
	watches  []*watch
}

func (q *queue) newWatch(s *Snapshot) *watch {
	w := &watch{
		queue:     q,
		snapshot:  s,
		names:     map[watchID]string{},
		suspects:  map[string]bool{},
		unwatched: map[string]bool{},
		opened:    map[string]int64{},
		writable:  map[string]bool{},
	}
	q.watches = append(q.watches, w)
	return w
}

// event says that something has happened to a watched entry, or to an entry of a watched directory.
type event struct {
	id    watchID
	child string // empty if the event is about the watched entry itself

	isOpening    bool
	isOfMetadata bool // a file's metadata changed, such as its mode or link count
	isEnd        bool // the entry is no longer watched
}

// Watch asks the kernel to report which entries below dir are touched, so that Compare reads only
// those. Call it before the first Record, and call Close when done. It does nothing if the system
// cannot watch dir, or if this process has used up its share of inotify.
func (s *Snapshot) Watch(dir string) {
	if n := newNotifier(dir); n != nil {
		q := &queue{notifier: n}
		s.watch = q.newWatch(s)
	}
}

// WatchRecorded starts watching like Watch, for a snapshot that already has records. The next
// comparison still scans the whole directory.
func (s *Snapshot) WatchRecorded(root *os.Root) {
	if s.watch != nil {
		return
	}

	s.Watch(root.Name())
	if s.watch == nil {
		return
	}

	s.watch.hasDoubt = true
	for name, r := range s.records {
		r.watch = noWatch
		s.startWatching(root, name, r)
	}
}

// Detach stops watching, like Close, but makes no system call itself. The caller must then call
// release, from any goroutine, which may take milliseconds.
func (s *Snapshot) Detach() (release func()) {
	w := s.watch
	if w == nil {
		return func() {}
	}

	s.watch = nil
	return w.notifier.close
}

// IsWatched reports whether every entry is watched, so that a comparison costs nothing if there
// were no changes.
func (s *Snapshot) IsWatched() bool { return s.watch != nil && len(s.watch.unwatched) == 0 }

// Close ends Watch. Later comparisons scan the directory.
func (s *Snapshot) Close() {
	w := s.watch
	if w == nil {
		return
	}
	s.watch = nil

	if !s.isLive() {
		w.notifier.close()
		return
	}

	for id := range w.names {
		w.notifier.remove(id)
	}
	clear(w.names)
}

// drain reads the queued events, and marks the affected entries as suspects. If countsOpenings is
// false, it ignores open events, which is right when the snapshot's own reading caused them.
func (w *watch) drain(countsOpenings bool) {
	if w == nil {
		return
	}

	isComplete := w.notifier.read(func(e event) {
		if e.isOpening && !countsOpenings {
			return
		}
		for _, each := range w.watches {
			each.note(e)
		}
	})
	if isComplete {
		return
	}

	for _, each := range w.watches {
		each.hasDoubt = true
		for _, r := range each.snapshot.records {
			r.isQuiet = false
			r.mayBeWritten = true
		}
	}
}

// note marks the entries that an event affects as suspects. It ignores events that belong to other
// watches.
func (w *watch) note(e event) {
	name, isKnown := w.names[e.id]
	if !isKnown {
		return
	}
	if e.isEnd {
		delete(w.names, e.id)
	}

	if w.snapshot.isLive() {
		w.noteLive(path.Join(name, e.child), e)
		return
	}

	w.suspects[name] = true
	if e.child != "" {
		w.suspects[path.Join(name, e.child)] = true
	}
}

// noteRead counts an entry that was read, and drains the events periodically. Otherwise reading
// many entries would overflow the queue.
func (w *watch) noteRead() {
	if w == nil {
		return
	}

	w.reads++
	if w.reads%drainInterval == 0 {
		w.drain(false)
	}
}

// startWatching watches a recorded entry, and reports whether the watch is new. If a directory
// can't be watched, the whole snapshot stops watching.
//
// A file usually gets its own watch (see wantsWatch), because its directory isn't told when a hard
// link to the file is created, and a task could write through that link.
func (s *Snapshot) startWatching(root *os.Root, name string, r *record) (isNew bool) {
	w := s.watch
	if w == nil {
		return false
	}

	isDir := r.state.mode.IsDir()
	id := noWatch
	if w.wantsWatch(r) {
		id = w.notifier.add(pathBelow(root.Name(), name), isDir)
	}

	isNew = id != r.watch
	if isNew {
		w.stopWatching(name, r)
	}
	r.watch = id

	switch {
	case id != noWatch:
		w.names[id] = name
		delete(w.unwatched, name)
	case !s.isLive():
		w.unwatched[name] = true
	}

	if !isDir {
		return isNew
	}
	if isWatched := id != noWatch && w.watchInOverlay(name); !isWatched {
		s.Close()
	}
	return isNew
}

// pathBelow joins top and name without cleaning the result. A name of "." must stay, because top
// may end in a symbolic link, as paths in /proc do.
func pathBelow(top, name string) string { return top + "/" + name }

func (w *watch) stopWatching(name string, r *record) {
	if w.names[r.watch] == name {
		w.notifier.remove(r.watch)
		delete(w.names, r.watch)
	}
}

// forget stops watching an entry whose record is being removed. It marks the entry as a suspect,
// because it may still exist.
func (w *watch) forget(name string, r *record) {
	if w == nil {
		return
	}

	if r != nil {
		w.stopWatching(name, r)
	}
	delete(w.unwatched, name)
	w.suspects[name] = true
}

// suspectUnrecorded marks the unrecorded entries of a newly watched directory as suspects. They
// existed before the watch began, so no event reports them.
func (s *Snapshot) suspectUnrecorded(parents *Parents, dir string) {
	w := s.watch
	if w == nil {
		return
	}
	w.noteRead()

	f, err := parents.openForListing(dir)
	if err != nil {
		w.hasDoubt = true
		return
	}
	defer f.Close()

	names, err := f.Readdirnames(-1)
	w.hasDoubt = w.hasDoubt || err != nil
	for _, base := range names {
		if name := path.Join(dir, base); !s.Has(name) {
			w.suspects[name] = true
		}
	}
}

// compareSuspects compares only the entries that events have marked as possibly changed. If it
// returns an error, the caller must scan the whole directory.
func (c *comparison) compareSuspects(root *os.Root) error {
	w := c.watch
	if w == nil || w.hasDoubt {
		return errDoubt
	}

	parents := &Parents{Root: root}
	defer parents.Close()

	// Sorting puts a directory before its entries, so an entry's parents have already been checked
	// when it is compared.
	maps.Copy(w.suspects, w.unwatched)
	names := slices.Sorted(maps.Keys(w.suspects))
	clear(w.suspects)

	if c.isLive() {
		return c.compareLiveSuspects(parents, names)
	}

	if err := c.compareSuspect(parents, "."); err != nil {
		return err
	}
	for _, name := range names {
		if name == "." || !c.IsDir(path.Dir(name)) {
			continue
		}
		if err := c.compareSuspect(parents, name); err != nil {
			return err
		}
	}
	return nil
}

func (c *comparison) compareSuspect(parents *Parents, name string) error {
	parent, err := parents.Of(name)
	if err != nil {
		return errDoubt
	}

	r := c.records[name]
	wasDir := c.IsDir(name)
	info, err := parent.Lstat(path.Base(name))

	switch isGone := errors.Is(err, fs.ErrNotExist); {
	case isGone && r == nil:
	case isGone && !wasDir:
		c.add(name, Removed)
	case err != nil:
		return errDoubt
	case wasDir && !c.isWatchedDir(name, r, info): // nothing reports its new entries
		return errDoubt
	default:
		c.compareEntry(parent, name, info)
	}
	return nil
}

func (c *comparison) isWatchedDir(name string, r *record, info fs.FileInfo) bool {
	present := stateOf(info)
	isSame := info.IsDir() && present.inode == r.state.inode && present.device == r.state.device
	return isSame && c.watch != nil && c.watch.names[r.watch] == name
}
