package changes

import (
	"os"
	"path"
	"time"
)

// A large file that was just written is not read. Record waits for the next tick of the clock instead.
const (
	largeBytes  = 16 << 20
	longestTick = 10 * time.Millisecond
)

// Snapshot has the recorded entries of a directory. Names have slashes, and "." is the directory itself. One goroutine at a
// time may use it.
type Snapshot struct {
	trustsTimes bool
	records     map[string]*record
	scans       int
	passes      int      // over some or all entries
	live        *LiveDir // nil unless a Live has made it
	watch       *watch   // nil: each comparison is a scan
}

type record struct {
	state  state
	sum    uint64 // 0: the state decides
	seenIn int    // the last pass that has found the entry
	watch  watchID

	// Only a live snapshot sets these.
	isQuiet      bool  // no event has put the sum in doubt
	mayBeWritten bool  // since it was last found equal
	readings     uint8 // openings that have left no writer
}

// New returns an empty snapshot. trustsTimes comes from TimesShowWrites.
func New(trustsTimes bool) *Snapshot {
	return &Snapshot{trustsTimes: trustsTimes, records: map[string]*record{}}
}

// Record adds the present state of some entries. It is fastest with sorted names. An entry that cannot be read is left out, and
// so counts as created. In a live snapshot, its state decides.
func (s *Snapshot) Record(root *os.Root, names []string) error {
	now, err := Now(root)
	if err != nil {
		return err
	}

	parents := &parentDirs{root: root}
	defer parents.close()

	s.watch.drain(true)
	defer func() { s.watch.drain(false) }()

	var newDirs []string // to the watch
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
		s.suspectUnrecorded(root, dir)
	}
	return nil
}

// needsSum reports whether a change from now on could leave the state as it is.
func (s *Snapshot) needsSum(r *record, now time.Time) bool {
	if s.isLive() && !r.state.mode.IsRegular() {
		return false
	}
	return !s.trustsTimes || r.state.mode.IsDir() || !IsSettled(time.Unix(0, r.state.changed), now)
}

// Forget removes an entry, but not those below it.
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

// IsLinked reports whether a file had further names when it was recorded.
func (s *Snapshot) IsLinked(name string) bool { return s.Has(name) && s.records[name].state.links > 1 }

// IsWritten reports whether a recorded file has another size or modification time.
func (s *Snapshot) IsWritten(root *os.Root, name string) bool {
	info, err := root.Lstat(name)
	before := s.records[name].state
	return err == nil && (info.Size() != before.size || info.ModTime().UnixNano() != before.modified)
}

// IsOnlyMoved reports whether a recorded file has its state, apart from the change time that a rename sets.
func (s *Snapshot) IsOnlyMoved(root *os.Root, name string) bool {
	info, err := root.Lstat(name)
	if err != nil || !s.Has(name) {
		return false
	}

	present := stateOf(info)
	present.changed = s.records[name].state.changed
	return present == s.records[name].state
}

// Now returns the time by the clock of a directory's file system, which may tick slowly.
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

// parentDirs keeps the directory of the last name open.
type parentDirs struct {
	root *os.Root
	name string
	dir  *os.Root
}

func (p *parentDirs) open(child string) (_ *os.Root, err error) {
	name := path.Dir(child)
	if name == "." {
		return p.root, nil
	}

	if name != p.name || p.dir == nil {
		p.close()
		p.name = name
		p.dir, err = openDir(p.root, name)
	}
	return p.dir, err
}

func (p *parentDirs) lstat(name string) (parent *os.Root, info os.FileInfo, err error) {
	if parent, err = p.open(name); err != nil {
		return nil, nil, err
	}

	info, err = parent.Lstat(path.Base(name))
	return parent, info, err
}

func (p *parentDirs) close() {
	if p.dir != nil {
		p.dir.Close()
	}
}

func openDir(parent *os.Root, name string) (*os.Root, error) {
	return parent.OpenRoot(name + "/.") // with the dot, opening a pipe fails and does not block
}
