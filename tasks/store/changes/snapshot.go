package changes

import (
	"os"
	"path"
	"time"
)

// Record avoids reading a file of at least largeBytes that was just written. It waits longestTick
// for the file system's clock to advance instead.
const (
	largeBytes  = 16 << 20
	longestTick = 10 * time.Millisecond
)

// Snapshot records the state of a directory's entries, so that Compare can later find what has
// changed. Names are slash-separated, and "." is the directory itself. It is not safe for
// concurrent use.
type Snapshot struct {
	trustsTimes bool
	records     map[string]*record
	scans       int
	passes      int      // counts the passes over some or all entries
	live        *LiveDir // nil unless a Live has made it
	watch       *watch   // nil if every comparison scans the whole directory
}

type record struct {
	state  state
	sum    uint64 // 0 if comparing the state is enough
	seenIn int    // the last pass that has found the entry
	watch  watchID

	// Only a live snapshot sets these.
	isQuiet      bool  // no event suggests that the checksum has changed
	mayBeWritten bool  // it may have been written since it last matched its record
	readings     uint8 // how often it was opened, and then found to have no writer
}

// New returns an empty snapshot. trustsTimes comes from TimesShowWrites.
func New(trustsTimes bool) *Snapshot {
	return &Snapshot{trustsTimes: trustsTimes, records: map[string]*record{}}
}

// Record adds the current state of the named entries to the snapshot. It is fastest if the names
// are sorted. An entry that can't be read is left out, so Compare later reports it as created. A
// live snapshot keeps such an entry, and compares only its state.
func (s *Snapshot) Record(root *os.Root, names []string) error {
	now, err := Now(root)
	if err != nil {
		return err
	}

	parents := &Parents{Root: root}
	defer parents.Close()

	s.watch.drain(true)
	defer func() { s.watch.drain(false) }()

	var newDirs []string // directories that weren't watched before
	hasWaited := false
	for _, name := range names {
		dir, info, err := parents.lstat(name)
		if err != nil && s.isLive() { // its process may have removed it
			continue
		}
		if err != nil {
			return err
		}
		r := &record{state: stateOf(info), isQuiet: s.isLive() && s.watch != nil}

		if s.trustsTimes && !hasWaited && r.state.size >= largeBytes && s.needsSum(r, now) {
			time.Sleep(longestTick)
			hasWaited = true
			if now, err = Now(root); err != nil {
				return err
			}
		}

		if earlier := s.records[name]; earlier != nil {
			r.watch = earlier.watch
		}
		s.records[name] = r

		s.watch.noteRead()
		if isNew := s.startWatching(root, name, r); isNew && info.IsDir() {
			newDirs = append(newDirs, name)
		}

		if !s.needsSum(r, now) {
			continue
		}
		if r.sum = s.earlierSum(name, r.state); r.sum != 0 {
			continue
		}

		sum, err := sumOf(dir, path.Base(name), r.state.mode)
		if err == nil {
			r.sum = sum
		} else if !s.isLive() {
			s.Forget(name)
		}
	}

	for _, dir := range newDirs {
		s.suspectUnrecorded(parents, dir)
	}
	return nil
}

// needsSum reports whether r needs a checksum, because a change after now might not be visible in
// its state.
func (s *Snapshot) needsSum(r *record, now time.Time) bool {
	if s.isLive() && !r.state.mode.IsRegular() {
		return false
	}
	return !s.trustsTimes || r.state.mode.IsDir() || !IsSettled(time.Unix(0, r.state.changed), now)
}

// Forget removes an entry from the snapshot. Entries below it stay recorded.
func (s *Snapshot) Forget(name string) {
	s.watch.forget(name, s.records[name])
	delete(s.records, name)
}

// Scans returns how many comparisons have read all entries.
func (s *Snapshot) Scans() int { return s.scans }

// Len returns the number of recorded entries.
func (s *Snapshot) Len() int { return len(s.records) }

// Has reports whether an entry is recorded.
func (s *Snapshot) Has(name string) bool { return s.records[name] != nil }

// IsDir reports whether an entry was a directory when it was recorded.
func (s *Snapshot) IsDir(name string) bool { return s.Has(name) && s.records[name].state.mode.IsDir() }

// Mode returns the mode of a recorded entry.
func (s *Snapshot) Mode(name string) os.FileMode { return s.records[name].state.mode }

// IsLinked reports whether a file had more than one hard link when it was recorded.
func (s *Snapshot) IsLinked(name string) bool { return s.Has(name) && s.records[name].state.links > 1 }

// IsWritten reports whether a recorded file's size or modification time has changed.
func (s *Snapshot) IsWritten(root *os.Root, name string) bool {
	info, err := root.Lstat(name)
	before := s.records[name].state
	return err == nil && (info.Size() != before.size || info.ModTime().UnixNano() != before.modified)
}

// IsOnlyMoved reports whether a recorded file is unchanged apart from its change time, which a
// rename updates.
func (s *Snapshot) IsOnlyMoved(root *os.Root, name string) bool {
	info, err := root.Lstat(name)
	if err != nil || !s.Has(name) {
		return false
	}

	present := stateOf(info)
	present.changed = s.records[name].state.changed
	return present == s.records[name].state
}

// Now returns the current time according to root's file system, whose clock may be coarse.
func Now(root *os.Root) (time.Time, error) {
	info, err := root.Lstat(".")
	if err != nil || systemStateOf(info).changed == 0 {
		return time.Now(), err
	}

	if err := root.Chmod(".", info.Mode()); err != nil {
		return time.Time{}, err
	}
	if info, err = root.Lstat("."); err != nil {
		return time.Time{}, err
	}
	return time.Unix(0, systemStateOf(info).changed), nil
}
