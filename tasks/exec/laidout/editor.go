package laidout

import (
	"errors"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks/store/changes"
	"golang.org/x/sync/errgroup"
)

var (
	errTopChanged = errors.New("the directory itself has changed")
	errUnrecorded = errors.New("the state of the directory cannot be recorded")
)

// editor changes the files of a Dir, and keeps the Dir's records up to date.
type editor struct {
	*Dir
	root *os.Root
}

func (d *Dir) edit(do func(*editor) error) error {
	root, err := os.OpenRoot(d.path)
	if err != nil {
		return err
	}
	defer root.Close()

	return do(&editor{d, root})
}

// repair removes every entry that differs from the records, except for bytecode that is kept.
func (e *editor) repair() error {
	found, err := e.snapshot.Compare(e.root)
	if err != nil {
		return err
	}

	// Remove only names that were found on the disk. On a case-insensitive file system, an absent
	// name may refer to another entry.
	present, absent := map[string]bool{}, map[string]bool{}
	var bytecode []string
	for _, c := range found {
		switch {
		case c.Kind == changes.Touched:
			if err := e.openDir(c.Name); err != nil {
				return err
			}
		case c.Name == ".":
			return errTopChanged
		case c.Kind == changes.Removed:
			absent[c.Name] = true
		case e.mayBeBytecode(c):
			bytecode = append(bytecode, c.Name)
		default:
			present[c.Name] = true
			e.noteTrace(c)
		}
	}
	if e.snapshot.Len() < len(e.has) {
		for name := range e.has {
			if !e.snapshot.Has(name) {
				absent[name] = true
			}
		}
	}

	if err := e.remove(present, absent); err != nil {
		return err
	}

	kept, err := e.keepBytecode(bytecode)
	if err != nil {
		return err
	}
	return e.closeDirs(kept)
}

// watchIfScannedOften starts watching a directory once the tasks of one job have scanned it often,
// which saves the job's remaining tasks the scans. A task in a project needs two scans. The
// directory may be large, if it was small when it was first filled.
func (e *editor) watchIfScannedOften(isSameList bool) {
	entries := e.snapshot.Len()
	if !isSameList || entries < minLateWatchedEntries {
		e.scanned = 0
		return
	}

	e.scanned += entries
	if e.scanned >= maxScannedEntries {
		e.scanned = 0
		e.snapshot.WatchRecorded(e.root)
	}
}

// noteTrace adds a changed name to e.traces if it is new, or is a regular file that the task wrote.
// A change to the mode or the hard links alone doesn't count.
func (e *editor) noteTrace(c changes.Change) {
	had := e.has[c.Name]
	isWritten := had == nil || c.Kind == changes.Changed && had.Mode.IsRegular() && e.snapshot.IsWritten(e.root, c.Name)
	if isWritten {
		e.traces = append(e.traces, c.Name)
	}
}

// prepare removes the entries that can't be reused for the plan, and makes the parent directories
// of missing entries writable.
func (e *editor) prepare(previous *Plan) error {
	if previous.base == e.plan.base {
		e.addPending(maps.Values(previous.entries))
		e.addPending(maps.Values(e.plan.entries))
	} else {
		e.addPending(previous.all)
		e.addPending(e.plan.all)
	}

	if err := e.remove(e.unwanted(), nil); err != nil {
		return err
	}

	for name := range e.pending {
		isMissing := e.Lacks(name) && e.plan.entry(name) != nil
		if !isMissing || e.Lacks(parentOf(name)) {
			continue
		}
		if err := e.openDir(parentOf(name)); err != nil {
			return err
		}
	}
	return e.openDir(".")
}

// unwanted returns the names of the entries that can't be reused for the plan.
func (e *editor) unwanted() map[string]bool {
	unwanted := map[string]bool{}
	needsLinked := false

	for name := range e.pending {
		had, wanted := e.has[name], e.plan.entry(name)
		if had != nil && had.serves(wanted) {
			continue
		}

		if had != nil {
			unwanted[name] = true
		}
		needsLinked = needsLinked || wanted != nil && wanted.Linked
	}

	if needsLinked {
		e.addLinked(unwanted)
	}
	return unwanted
}

// addLinked adds every hard-linked file to names, because all the names of such a file have to be
// written together.
func (e *editor) addLinked(names map[string]bool) {
	for name, entry := range e.has {
		if entry.Linked {
			names[name] = true
		}
	}
}

// remove deletes the entries in present from the disk, with everything below them. It drops those
// entries from the records, and the entries in absent too.
func (e *editor) remove(present, absent map[string]bool) error {
	if len(present)+len(absent) == 0 {
		return nil
	}

	for name := range present {
		if isWithin(parentOf(name), present) {
			continue
		}
		if err := e.openDir(parentOf(name)); err != nil {
			return err
		}
		if err := e.cache.cfg.Remove(e.root, name); err != nil {
			return err
		}
	}

	hasDirs := false
	for name := range present {
		hasDirs = hasDirs || !e.Lacks(name) && e.has[name].Mode.IsDir()
		e.forget(name)
	}
	for name := range absent {
		e.forget(name)
	}
	if !hasDirs {
		return nil
	}

	for name := range e.has {
		if isWithin(name, present) {
			e.forget(name)
		}
	}
	return nil
}

func (e *editor) forget(name string) {
	if e.Lacks(name) {
		return
	}

	e.set(name, nil)
	e.pending[name] = true
	delete(e.opened, name)
	e.snapshot.Forget(name)
}

// isWithin reports whether set contains name or one of its parent directories.
func isWithin(name string, set map[string]bool) bool {
	for ; name != "."; name = parentOf(name) {
		if set[name] {
			return true
		}
	}
	return false
}

// openDir lets the agent, and nobody else, change the entries of a directory.
func (e *editor) openDir(name string) error {
	if e.opened[name] {
		return nil
	}
	e.opened[name] = true

	if e.cache.cfg.User != nil {
		if err := e.root.Lchown(name, os.Getuid(), os.Getgid()); err != nil {
			return err
		}
	}
	return e.root.Chmod(name, 0o700)
}

// complete records the entries that the caller has written, and gives the reused entries the times
// and modes of the plan.
func (e *editor) complete() error {
	now, err := changes.Now(e.root)
	if err != nil {
		return err
	}

	var files []string // files whose state must be recorded again
	var written, retimed []string
	for name := range e.pending {
		had, wanted := e.has[name], e.plan.entry(name)
		if wanted == nil {
			continue
		}
		e.set(name, wanted)
		isCurrent := had != nil && had.Mode == wanted.Mode && had.ModTime.Equal(wanted.ModTime) && !wanted.ModTime.IsZero()

		switch {
		case isCurrent:
		case wanted.Mode.IsDir():
			e.opened[name] = true
		case had == nil:
			files = append(files, name)
			written = append(written, name)
		case wanted.takesNewTime():
			files = append(files, name)
			retimed = append(retimed, name)
		}
	}

	setTime := func(parent *os.Root, name string) error {
		t := e.has[name].timeAt(now)
		return parent.Chtimes(path.Base(name), t, t)
	}
	if err := e.inParents(retimed, setTime); err != nil {
		return err
	}
	if err := e.giveFiles(written); err != nil {
		return err
	}

	e.pending = map[string]bool{}
	return e.closeDirs(files)
}

// closeDirs restores the modes, times and owner of the directories that openDir opened. It then
// records the state of those directories and of the given files.
func (e *editor) closeDirs(files []string) error {
	if len(e.opened)+len(files) == 0 {
		return nil
	}
	now, err := changes.Now(e.root)
	if err != nil {
		return err
	}

	// In this order, the task's user gets a directory only when everything below it is complete.
	dirs := slices.SortedFunc(maps.Keys(e.opened), topFirst)
	clear(e.opened)

	parents := &changes.Parents{Root: e.root}
	defer parents.Close()
	for _, name := range slices.Backward(dirs) {
		parent, err := parents.Of(name)
		if err != nil {
			return err
		}
		if err := e.closeDir(parent, e.has[name], now); err != nil {
			return err
		}
	}

	names := slices.Concat(files, dirs)
	slices.Sort(names)
	if err := e.snapshot.Record(e.root, names); err != nil {
		return errUnrecorded
	}
	for _, name := range files {
		if e.snapshot.IsLinked(name) && !e.has[name].Linked { // a full store has lent the file as a hard link, so it can't be kept
			e.snapshot.Forget(name)
		}
	}
	return nil
}

// topFirst orders each directory before its entries.
func topFirst(a, b string) int {
	withoutTop := func(name string) string {
		if name == "." {
			return ""
		}
		return name
	}
	return strings.Compare(withoutTop(a), withoutTop(b))
}

// closeDir gives a directory in parent its time, its mode and its owner.
func (e *editor) closeDir(parent *os.Root, dir *Entry, now time.Time) error {
	name := path.Base(dir.Name)
	t := dir.timeAt(now)
	if err := parent.Chtimes(name, t, t); err != nil {
		return err
	}
	if err := parent.Chmod(name, dir.Mode.Perm()); err != nil {
		return err
	}
	return e.give(parent, name)
}

// timeAt returns the modification time that an entry gets if it is laid out at now.
func (e *Entry) timeAt(now time.Time) time.Time {
	if e.ModTime.IsZero() {
		return now
	}
	return e.ModTime
}

// give gives the entry with the last element of name in parent to the task's user, if there is one.
func (e *editor) give(parent *os.Root, name string) error {
	if u := e.cache.cfg.User; u != nil {
		return parent.Lchown(path.Base(name), int(u.UID), int(u.GID))
	}
	return nil
}

// giveFiles gives files to the task's user.
func (e *editor) giveFiles(names []string) error {
	if e.cache.cfg.User == nil {
		return nil
	}
	return e.inParents(names, e.give)
}

// inParents calls do for each name, with its open parent directory. It opens each directory once,
// because a Root walks the whole path for every call, and works on several at a time.
func (e *editor) inParents(names []string, do func(parent *os.Root, name string) error) error {
	byDir := map[string][]string{}
	for _, name := range names {
		byDir[parentOf(name)] = append(byDir[parentOf(name)], name)
	}

	var dirs errgroup.Group
	dirs.SetLimit(maxFills())
	for dir, names := range byDir {
		dirs.Go(func() error {
			parent, err := e.root.OpenRoot(dir)
			if err != nil {
				return err
			}
			defer parent.Close()

			for i := 0; i < len(names) && err == nil; i++ {
				err = do(parent, names[i])
			}
			return err
		})
	}
	return dirs.Wait()
}
