package filetree

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/filename"
	"golang.org/x/sync/errgroup"
)

// ParentMode is the mode of directories that are created only because a file needs them as parents.
// An Unpacker with Replace uses 0777 minus the umask instead.
const ParentMode = 0o755

// Unpacker unpacks trees, and files that are sent separately from them, below a directory. It never
// writes outside that directory, not even through symbolic links.
type Unpacker struct {
	// Replace allows existing files to be replaced, each completely or not at all. Without it, only
	// directories may already exist.
	Replace bool
	// Outside allows symbolic links that lead out of the directory. Without it, such a link
	// is an error.
	Outside bool
	// Only, if not nil, selects the entries to unpack.
	Only func(*Entry) bool
	// Each, if not nil, is called with each entry before it is unpacked, and may change its name.
	Each func(*Entry)
	// Skip, if not nil, is called with the error when a file cannot be written. If it returns true,
	// the file and its hard links are left out, and unpacking continues.
	Skip func(error) bool
	// Fill, if not nil, is called to write the content of each new file in a tree. It should call
	// write, unless it has a faster way. For a tree with a manifest, calls may overlap.
	Fill func(f *os.File, e *Entry, write func() error) error
	// TimeOf, if not nil, returns the modification time that an entry gets in place of the one in the tree.
	TimeOf func(name string, inTree time.Time) time.Time

	copies  *errgroup.Group // the large files that are being written
	skipped map[string]bool // names of the files that Skip has left out

	root  *os.Root
	at    *directory // the directory that enter returned last
	later []Entry    // for Finish: hard links, and separately sent files that need their times
	dirs  []Entry    // for Finish: directories that need their modes and times
	notes []string
}

// directory is an open directory.
type directory struct {
	name string
	root *os.Root
	file *os.File // the same directory
}

func (d *directory) close() {
	if d != nil {
		d.root.Close()
		d.file.Close()
	}
}

// NewUnpacker returns an Unpacker for root, which the caller closes.
func NewUnpacker(root *os.Root) *Unpacker { return &Unpacker{root: root} }

// Notes returns the notes about omitted files that the unpacked trees contained.
func (u *Unpacker) Notes() []string { return u.notes }

// PathError is an error about one entry of a tree.
type PathError struct {
	Name string
	Err  error
}

// Error returns the entry's name followed by the cause.
func (e *PathError) Error() string { return fmt.Sprintf("%.200q: %v", e.Name, e.Err) }

// Unwrap returns the cause.
func (e *PathError) Unwrap() error { return e.Err }

// Unpack unpacks the tree in r below the directory sub, where "." is the root. The caller must call
// Finish afterwards.
func (u *Unpacker) Unpack(ctx context.Context, r io.Reader, sub string) error {
	u.copies = &errgroup.Group{}
	u.copies.SetLimit(maxCopies)

	err := u.unpack(ctx, r, sub)
	return cmp.Or(err, u.copies.Wait())
}

func (u *Unpacker) unpack(ctx context.Context, r io.Reader, sub string) error {
	for in := NewReader(r); ctx.Err() == nil; {
		e, note, err := in.Next()
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case note != "":
			u.notes = append(u.notes, note)
			continue
		case u.Only != nil && !u.Only(&e):
			continue
		}

		if u.Each != nil {
			u.Each(&e)
		}
		if u.TimeOf != nil {
			e.ModTime = u.TimeOf(e.Name, e.ModTime)
		}
		if err := e.checkNames(); err != nil {
			return &PathError{e.Name, err}
		}

		e.Name = path.Join(sub, e.Name)
		if e.Same != "" {
			e.Same = path.Join(sub, e.Same)
		}
		if err := u.put(in, &e); err != nil {
			return &PathError{e.Name, err}
		}
	}
	return context.Cause(ctx)
}

// ErrName is the error for a name that this system does not allow.
var ErrName = errors.New("this system doesn't allow that name")

// CheckStorable returns an error if this system cannot store a file under a name inside of a directory.
func CheckStorable(name string) error {
	if !filename.Allowed(runtime.GOOS, name) {
		return ErrName
	}
	return tasks.CheckPath(name)
}

// checkNames calls CheckStorable for the names in the entry.
func (e *Entry) checkNames() error {
	if err := CheckStorable(e.Name); err != nil || e.Same == "" {
		return err
	}
	return CheckStorable(e.Same)
}

// put unpacks one entry, or leaves it to Finish.
func (u *Unpacker) put(in *Reader, e *Entry) error {
	switch {
	case e.Apart || e.Same != "":
		u.Later(*e)
		return nil
	case e.Mode.IsDir():
		u.Later(*e)
		_, err := u.enter(e.Name)
		return err
	case e.Mode.Type() == fs.ModeSymlink:
		return u.Symlink(e)
	case in.current != nil && in.spans == nil && in.left >= minCopiedBytes && !u.Replace && u.Skip == nil:
		return u.startCopy(in.stream, in.current, e)
	}

	return u.write(e, func(f *os.File) error {
		return u.fill(f, e, func() error { return CopyContent(f, in, e) })
	})
}

func (u *Unpacker) fill(f *os.File, e *Entry, write func() error) error {
	if u.Fill == nil {
		return write()
	}
	return u.Fill(f, e, write)
}

// The kernel copies the large files of a manifest, several at a time, because each copy is limited
// by its one core rather than by the disk.
const (
	minCopiedBytes = 1 << 20
	maxCopies      = 4
)

// startCopy creates a file, and starts to fill it from its member. Finish sets its time.
func (u *Unpacker) startCopy(from *Stream, listed *Listed, e *Entry) error {
	d, err := u.enter(path.Dir(e.Name))
	if err != nil {
		return err
	}

	f, err := d.root.OpenFile(path.Base(e.Name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}

	u.Later(*e)
	u.copies.Go(func() error {
		err := u.fill(f, e, func() error { return from.copyData(f, listed) })
		if err := cmp.Or(err, f.Chmod(e.Mode), f.Close()); err != nil {
			return &PathError{e.Name, err}
		}
		return nil
	})
	return nil
}

// File writes a file whose content was sent separately from its tree. from must supply exactly size
// bytes.
func (u *Unpacker) File(name string, mode fs.FileMode, from io.Reader, size int64) error {
	if err := tasks.CheckPath(name); err != nil {
		return &PathError{name, err}
	}

	fill := func(f *os.File) error { return CopyExactly(f, from, size) }
	if err := u.write(&Entry{Name: name, Mode: mode.Perm()}, fill); err != nil {
		return &PathError{name, err}
	}
	return nil
}

// CopyExactly copies a stream to f, and returns an error unless it has size bytes.
func CopyExactly(f *os.File, from io.Reader, size int64) error {
	n, err := CopyAtMost(f, from, size+1)
	return cmp.Or(err, CheckSize(n, size))
}

// CheckSize returns the error for a file of n bytes that should have had size.
func CheckSize(n, size int64) error {
	if n != size {
		return fmt.Errorf("its size isn't the expected %d bytes", size)
	}
	return nil
}

// CopyAtMost copies at most limit bytes. It leaves that to the kernel if from is a file, and otherwise
// writes a large stream in larger pieces than io.Copy.
func CopyAtMost(f *os.File, from io.Reader, limit int64) (int64, error) {
	const pieceBytes = 512 << 10

	limited := io.LimitReader(from, limit)
	if _, isFile := from.(*os.File); isFile || limit < pieceBytes {
		return io.Copy(f, limited)
	}
	return io.CopyBuffer(writeOnly{f}, limited, make([]byte, pieceBytes))
}

// write makes a file, or leaves it out if Skip accepts the error.
func (u *Unpacker) write(e *Entry, fill func(*os.File) error) error {
	err := u.create(e, fill)
	if err == nil || u.Skip == nil {
		return err
	}
	if skip := u.Skip(err); !skip {
		return err
	}

	if u.skipped == nil {
		u.skipped = map[string]bool{}
	}
	u.skipped[e.Name] = true
	return nil
}

// create makes a file.
func (u *Unpacker) create(e *Entry, fill func(*os.File) error) error {
	d, err := u.enter(path.Dir(e.Name))
	if err != nil {
		return err
	}

	// Write a replacement under a temporary name, so that it appears only when it is complete.
	name := path.Base(e.Name)
	as := name
	if u.Replace {
		as = TemporaryPrefix + rand.Text()
	}
	f, err := d.root.OpenFile(as, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return WithoutTemporary(err)
	}

	err = fill(f)
	if err == nil {
		err = f.Chmod(e.Mode) // exactly, whatever the umask
	}
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	if err == nil && u.Replace {
		err = d.root.Rename(as, name)
	}
	if err != nil {
		d.root.Remove(as)
		return WithoutTemporary(err)
	}
	return d.setTime(name, e.ModTime)
}

// TemporaryPrefix starts the names of temporary files and directories, such as results that are
// still being downloaded. scagent's own directories in a project, such as .scagent-conflicts, have
// the same prefix.
const TemporaryPrefix = ".scagent-"

// WithoutTemporary removes the name of a temporary file, which would mean nothing to the user, from
// an error of package os, and returns only the cause. The caller should add the real file's name.
// Other errors are returned unchanged.
func WithoutTemporary(err error) error {
	switch at := err.(type) {
	case *fs.PathError:
		if strings.HasPrefix(filepath.Base(at.Path), TemporaryPrefix) {
			return at.Err
		}
	case *os.LinkError:
		if strings.Contains(at.Old, TemporaryPrefix) {
			return at.Err
		}
	}
	return err
}

// CopyContent writes the content of e, the current entry of r, to f. Holes stay holes.
func CopyContent(f *os.File, r *Reader, e *Entry) error {
	if r.spans == nil {
		_, err := io.CopyBuffer(writeOnly{f}, struct{ io.Reader }{r}, r.buf)
		return err
	}
	for _, s := range r.spans {
		if _, err := f.Seek(s.at, io.SeekStart); err != nil {
			return err
		}
		if _, err := io.CopyN(f, r, s.n); err != nil {
			return err
		}
	}
	return f.Truncate(e.Size)
}

// enter opens a directory, and makes it if it does not exist.
func (u *Unpacker) enter(dir string) (*directory, error) {
	if u.at != nil && u.at.name == dir {
		return u.at, nil
	}

	name := filepath.FromSlash(dir + "/.") // with the dot, opening a pipe fails and does not block
	root, err := u.root.OpenRoot(name)
	if errors.Is(err, fs.ErrNotExist) {
		if u.Replace {
			err = u.root.MkdirAll(filepath.FromSlash(dir), 0o777)
		} else {
			err = MkdirAll(u.root, dir)
		}
		if err == nil {
			root, err = u.root.OpenRoot(name)
		}
	}
	if err != nil {
		return nil, err
	}

	file, err := root.Open(".")
	if err != nil {
		root.Close()
		return nil, err
	}

	u.at.close()
	u.at = &directory{name: dir, root: root, file: file}
	return u.at, nil
}

// MkdirAll makes a directory, and those above it, with exactly the mode ParentMode, whatever the
// umask. It does not change directories that exist.
func MkdirAll(root *os.Root, dir string) error {
	if dir == "." {
		return nil
	}
	name := filepath.FromSlash(dir)
	if st, err := root.Stat(name); err == nil && st.IsDir() {
		return nil
	}

	if err := MkdirAll(root, path.Dir(dir)); err != nil {
		return err
	}
	if err := root.Mkdir(name, ParentMode); err != nil {
		return err
	}
	return root.Chmod(name, ParentMode)
}

// Later adds an entry for Finish, which sets the time of a file, and the mode and time of a
// directory. The caller must make the file or directory before it calls Finish. A zero time is
// not set.
func (u *Unpacker) Later(e Entry) {
	if e.Mode.IsDir() {
		u.dirs = append(u.dirs, e)
	} else {
		u.later = append(u.later, e)
	}
}

// FinishFiles does the part of Finish that concerns files and hard links. Calling it first lets the
// caller still rename files in directories that Finish will make read-only.
func (u *Unpacker) FinishFiles() error {
	defer u.leave()

	for _, e := range u.later {
		if u.skipped[e.Name] || u.skipped[e.Same] {
			continue
		}
		if err := u.finish(&e); err != nil {
			return &PathError{e.Name, err}
		}
	}
	u.later = nil
	return nil
}

// leave closes the directory that enter has opened.
func (u *Unpacker) leave() {
	u.at.close()
	u.at = nil
}

// Finish does the work that must wait until all files exist. It sets the times of files that were
// sent separately, creates hard links, and sets the modes and times of directories.
func (u *Unpacker) Finish() error {
	if err := u.FinishFiles(); err != nil {
		return err
	}
	defer u.leave()

	// Handle a directory after its subdirectories, because its mode may forbid access to them.
	slices.SortStableFunc(u.dirs, func(a, b Entry) int { return strings.Compare(b.Name, a.Name) })
	for _, e := range u.dirs {
		if err := u.finish(&e); err != nil {
			return &PathError{e.Name, err}
		}
	}
	u.dirs = nil
	return nil
}

func (u *Unpacker) finish(e *Entry) error {
	d, err := u.enter(path.Dir(e.Name))
	if err != nil {
		return err
	}

	switch name := filepath.FromSlash(e.Name); {
	case e.Same != "":
		return u.hardLink(filepath.FromSlash(e.Same), name)
	case e.Mode.IsDir():
		if err := u.root.Chmod(name, e.Mode.Perm()); err != nil {
			return err
		}
	}
	return d.setTime(path.Base(e.Name), e.ModTime)
}
