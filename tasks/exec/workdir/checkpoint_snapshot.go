package workdir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

const (
	// idleWriterTime is how long a file that is open for writing must stay unchanged to be
	// considered complete. This is for programs, such as databases, that keep their files open.
	idleWriterTime = time.Minute
	// quietTime is how long all files must stay unchanged before they are assumed to belong to the
	// same state.
	quietTime = time.Second
	// settleTime is longer than the resolution of file times. Within this time of a file's last
	// change, another write may leave its modification time unchanged.
	settleTime = 2 * time.Second
)

// checkpointFiles reads the files of a checkpoint, while the program may change them.
type checkpointFiles struct {
	root  *os.Root // of the work directory
	paths []string // clean; none is below another
	user  *int     // the uid that must own the files, or nil if tasks run as the agent's user

	shownAt []string // the absolute paths of the work directory, as programs see it
}

// outermost returns the clean paths that are not below another one, each once.
func outermost(paths []string) (outer []string) {
	for _, name := range paths {
		name = path.Clean(name)
		isAbove := func(other string) bool { return strings.HasPrefix(name, path.Clean(other)+"/") }
		if !slices.ContainsFunc(paths, isAbove) && !slices.Contains(outer, name) {
			outer = append(outer, name)
		}
	}
	return outer
}

// beingWrittenError means that the program was writing a file, so a copy would be inconsistent.
type beingWrittenError struct {
	name string // empty if each file was complete, but they weren't all from the same moment
}

func (e *beingWrittenError) Error() string {
	if e.name == "" {
		return "its files kept changing while they were read; hint: save less often, or write one file and rename it"
	}
	return fmt.Sprintf("%.200q kept changing while it was read; hint: write to a temporary file next to it, then rename that", e.name)
}

// snapshot is the state of the files of a checkpoint, without their contents.
type snapshot struct {
	at    time.Time
	files []scannedFile // a directory comes before its contents

	hasFiles bool   // at least one path contains more than empty directories
	missing  string // a path that is absent or contains only empty directories
}

// scannedFile is a file, a directory or a symbolic link, as a scan has found it.
type scannedFile struct {
	changes.Stamp
	info fs.FileInfo // unlike Stamp, it identifies the file on Windows too, and has times of any year

	name   string
	born   time.Time // creation time, which tells apart files that reused an inode; zero if unknown
	target string    // of a link
	isOpen bool      // a process has it open for writing, and has written lately
	isLog  bool      // set instead of isOpen if the writer only appends, so the bytes so far are final
}

// isSameFile reports whether f and other describe the same file, as opposed to two files that had
// the same name.
func (f scannedFile) isSameFile(other scannedFile) bool {
	return f.name == other.name && os.SameFile(f.info, other.info) && f.born.Equal(other.born)
}

// equal reports whether f and other are the same file, with no sign of a change.
func (f scannedFile) equal(other scannedFile) bool {
	return f.isSameFile(other) && f.LooksUnchanged(other.Stamp)
}

// isBeginningOf reports whether a later state of the file still contains the bytes of f: it is
// unchanged, or it is a log that has only grown.
func (f scannedFile) isBeginningOf(later scannedFile) bool {
	hasGrown := f.isSameFile(later) && later.Size >= f.Size
	return f.equal(later) || f.isLog && hasGrown
}

// withoutLogs returns s without the files that any of the given snapshots marks as logs.
func (s snapshot) withoutLogs(in ...snapshot) snapshot {
	isLog := map[string]bool{}
	for _, other := range in {
		for _, f := range other.files {
			isLog[f.name] = isLog[f.name] || f.isLog
		}
	}

	s.files = slices.DeleteFunc(slices.Clone(s.files), func(f scannedFile) bool { return isLog[f.name] })
	return s
}

func (s snapshot) equal(other snapshot) bool {
	return slices.EqualFunc(s.files, other.files, scannedFile.equal)
}

// hasFilesAt reports whether there is anything other than empty directories at or below name.
func (s snapshot) hasFilesAt(name string) bool {
	return slices.ContainsFunc(s.files, func(f scannedFile) bool {
		return !f.Mode.IsDir() && strings.HasPrefix(f.name+"/", name+"/")
	})
}

// missingPath returns an error if one of the checkpoint's paths contains no file, since the user
// may have mistyped it.
func (s snapshot) missingPath() error {
	if s.missing == "" {
		return nil
	}
	return fmt.Errorf("%.200q doesn't exist in the work directory; hint: if the task saves somewhere else, fix -checkpoint", s.missing)
}

// size returns the bytes of all files.
func (s snapshot) size() (n int64) {
	for _, f := range s.files {
		if f.Mode.IsRegular() {
			n += f.Size
		}
	}
	return n
}

// openFile returns the name of a file that is being written, or "".
func (s snapshot) openFile() string {
	for _, f := range s.files {
		if f.isOpen {
			return f.name
		}
	}
	return ""
}

// isSettled reports whether all files are old enough that any further write would change their
// modification times. In a simulation, file times are ahead of the clock, so they never settle.
func (s snapshot) isSettled() bool {
	return !slices.ContainsFunc(s.files, func(f scannedFile) bool { return s.at.Sub(f.info.ModTime()) < settleTime })
}

// isQuiet reports whether the program is probably not in the middle of saving a state that consists
// of several files.
func (s snapshot) isQuiet() bool {
	isFresh := func(f scannedFile) bool { return !f.isLog && s.at.Sub(f.info.ModTime()).Abs() < quietTime }
	return len(s.files) == 1 || !slices.ContainsFunc(s.files, isFresh)
}

// rewrites reports whether a file of an earlier snapshot was changed in place.
func (s snapshot) rewrites(earlier snapshot) bool {
	before := map[string]scannedFile{}
	for _, f := range earlier.files {
		before[f.name] = f
	}

	return slices.ContainsFunc(s.files, func(f scannedFile) bool {
		old, existed := before[f.name]
		return existed && f.isSameFile(old) && !f.equal(old)
	})
}

// scan returns the current state of the checkpoint's files. It includes the symbolic links that
// lead to each path, but doesn't follow links below a path.
func (c checkpointFiles) scan(ctx context.Context) (snapshot, error) {
	var tops []string
	ends := map[string]string{} // where each existing path leads

	for _, name := range c.paths {
		end, links, err := c.resolve(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return snapshot{}, err
		}

		ends[name] = end
		tops = append(append(tops, end), links...)
	}

	s := snapshot{at: time.Now()}
	for _, name := range outermost(tops) {
		err := c.walk(ctx, name, func(f scannedFile, err error) error {
			s.files = append(s.files, f)
			return err
		})
		if errors.Is(err, fs.ErrNotExist) {
			err = &beingWrittenError{name}
		}
		if err != nil {
			return snapshot{}, err
		}
	}

	for _, name := range c.paths {
		if end, exists := ends[name]; exists && s.hasFilesAt(end) {
			s.hasFiles = true
		} else {
			s.missing = name
		}
	}
	return s, nil
}

// walk calls visit for name and everything below it, until visit returns an error. It skips pipes,
// sockets and devices. If a file can't be read, visit gets the error and a scannedFile with only
// the name set.
func (c checkpointFiles) walk(ctx context.Context, name string, visit func(scannedFile, error) error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	var entries []fs.DirEntry
	state, err := c.state(name)
	if err == nil && state.Mode.IsDir() {
		entries, err = readDir(c.root, name+"/.") // with the dot, opening a pipe fails instead of blocking
	}

	if err != nil {
		return visit(scannedFile{name: name}, err)
	}
	if state.Mode.Type()&^(fs.ModeDir|fs.ModeSymlink) != 0 {
		return nil
	}
	if err := visit(state, nil); err != nil {
		return err
	}

	for _, e := range entries {
		if err := c.walk(ctx, path.Join(name, e.Name()), visit); err != nil {
			return err
		}
	}
	return nil
}

// state returns the state of a name. It follows no link.
func (c checkpointFiles) state(name string) (state scannedFile, err error) {
	if err := tasks.CheckPath(name); err != nil {
		return state, err
	}

	state.name = name
	if state.info, err = c.root.Lstat(filepath.FromSlash(name)); err != nil {
		return state, err
	}
	state.Stamp = changes.StampOf(state.info)

	switch state.Mode.Type() {
	case fs.ModeSymlink:
		state.target, err = c.readLink(name)
	case 0:
		var f *os.File
		if f, state, err = c.open(name); err == nil {
			f.Close()
		}
	}
	return state, err
}

// open opens a regular file of the task's user, and returns its state.
func (c checkpointFiles) open(name string) (*os.File, scannedFile, error) {
	f, err := c.root.OpenFile(filepath.FromSlash(name), os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have replaced the file
	if err != nil {
		return nil, scannedFile{}, err
	}

	state, err := stateOf(f, name)
	switch {
	case err != nil:
	case !state.Mode.IsRegular():
		err = &beingWrittenError{name}
	case !taskfs.OwnedBy(state.info, c.user):
		err = fmt.Errorf("%.200q belongs to another user", name)
	default:
		return f, state, nil
	}

	f.Close()
	return nil, scannedFile{}, err
}

// stateOf returns the state of an open file.
func stateOf(f *os.File, name string) (scannedFile, error) {
	info, err := f.Stat()
	if err != nil {
		return scannedFile{}, err
	}

	state := scannedFile{Stamp: changes.StampOf(info), info: info, name: name, born: birthTime(f)}
	if time.Since(info.ModTime()) < idleWriterTime && fsutil.HasWriter(f) {
		state.isLog = fsutil.IsOnlyAppended(info)
		state.isOpen = !state.isLog
	}
	return state, nil
}
