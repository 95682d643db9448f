package rootfs

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A whiteout removes a file that a lower layer has. An opaque whiteout removes everything that
// lower layers have in its directory.
const (
	whiteoutPrefix = ".wh."
	opaqueWhiteout = ".wh..wh..opq"
)

// tree applies the entries of one layer to the root directory of this process.
type tree struct {
	used               usage
	maxBytes, maxFiles int64

	// The keys are absolute paths without symbolic links.
	own      map[string]bool // the entries of this layer, and the directories above them
	dirTimes map[string]time.Time

	buffer []byte
}

func newTree(o *order) *tree {
	return &tree{
		used:     o.Used,
		maxBytes: o.MaxBytes,
		maxFiles: o.MaxFiles,
		own:      map[string]bool{"/": true},
		dirTimes: map[string]time.Time{},
		buffer:   make([]byte, bufferBytes),
	}
}

// add applies one entry.
func (t *tree) add(h *tar.Header, content io.Reader) error {
	if err := t.count(); err != nil {
		return err
	}

	name, err := inside(h.Name)
	if err != nil {
		return err
	}
	if name == "/" || h.Typeflag == tar.TypeXGlobalHeader {
		return nil
	}

	dir, base := path.Dir(name), path.Base(name)
	if strings.HasPrefix(base, whiteoutPrefix) {
		return t.whiteout(dir, base)
	}

	if dir, err = t.makeDir(dir); err != nil {
		return err
	}
	name = path.Join(dir, base)

	if err := t.create(name, h, content); err != nil {
		return err
	}

	for p := name; !t.own[p]; p = path.Dir(p) {
		t.own[p] = true
	}
	return nil
}

func (t *tree) count() error {
	t.used.Files++
	if t.used.Files > t.maxFiles {
		return &layerError{problem: tooManyFiles}
	}
	return nil
}

// inside converts a name in the archive to an absolute path in the image, and rejects a name that
// points outside. After chroot, no name can actually escape, but a legitimate layer never tries to.
func inside(name string) (string, error) {
	clean := path.Clean(strings.TrimLeft(name, "/"))
	if !filepath.IsLocal(clean) {
		return "", &layerError{outside, fmt.Sprintf("%.80q", name)}
	}
	return path.Join("/", clean), nil
}

// makeDir returns the path of a directory without symbolic links. An archive need not list its directories, so
// makeDir creates those that are missing, in place of any other file.
func (t *tree) makeDir(dir string) (string, error) {
	if real, ok := realDir(dir); ok {
		return real, nil
	}

	parent, err := t.makeDir(path.Dir(dir))
	if err != nil {
		return "", err
	}
	if err := t.count(); err != nil {
		return "", err
	}

	dir = path.Join(parent, path.Base(dir))
	return dir, t.createDir(dir, 0o755)
}

// realDir resolves the symbolic links in a path, and reports whether the path leads to a directory.
func realDir(dir string) (string, bool) {
	if dir == "/" {
		return dir, true
	}

	st, err := os.Stat(dir)
	if err != nil || !st.IsDir() {
		return "", false
	}

	real, err := filepath.EvalSymlinks(dir)
	return real, err == nil
}

// create creates the file for a tar entry, replacing any existing file with that name. Only
// directories are merged.
func (t *tree) create(name string, h *tar.Header, content io.Reader) error {
	mode := fs.FileMode(h.Mode) & fs.ModePerm

	switch h.Typeflag {
	case tar.TypeDir:
		t.dirTimes[name] = h.ModTime
		return t.createDir(name, mode|0o700)
	case tar.TypeLink:
		return t.link(name, h.Linkname)
	}

	if err := os.RemoveAll(name); err != nil {
		return err
	}

	var err error
	switch h.Typeflag {
	case tar.TypeReg, tar.TypeGNUSparse, tar.TypeCont:
		err = t.createFile(name, mode|0o400, content)
	case tar.TypeSymlink:
		err = os.Symlink(h.Linkname, name)
	default:
		return nil // a device or a named pipe
	}

	setTime(name, h.ModTime)
	return err
}

func (t *tree) createDir(name string, mode fs.FileMode) error {
	if st, err := os.Lstat(name); err == nil && st.IsDir() {
		return os.Chmod(name, mode)
	}

	if err := os.RemoveAll(name); err != nil {
		return err
	}
	return os.Mkdir(name, mode)
}

func (t *tree) createFile(name string, mode fs.FileMode, content io.Reader) error {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if err != nil {
		return err
	}

	_, err = io.CopyBuffer(struct{ io.Writer }{f}, content, t.buffer) // File.ReadFrom would allocate a buffer
	return errors.Join(err, f.Close())
}

// link makes a hard link to a file of this layer or of one below.
func (t *tree) link(name, linkname string) error {
	target, err := inside(linkname)
	if err != nil {
		return err
	}

	to, err := os.Lstat(target)
	missing := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
	switch {
	case missing && t.own[target]: // a device that was left out
		return os.RemoveAll(name)
	case missing || err == nil && to.IsDir():
		return &layerError{damaged, fmt.Sprintf("the hard link %.80q doesn't point to a file", name)}
	case err != nil:
		return err
	}

	if old, err := os.Lstat(name); err == nil && os.SameFile(old, to) {
		return nil
	}
	if err := os.RemoveAll(name); err != nil {
		return err
	}
	return os.Link(target, name)
}

func (t *tree) whiteout(dir, base string) error {
	hidden := strings.TrimPrefix(base, whiteoutPrefix)
	if hidden == "" || hidden == "." || hidden == ".." {
		return &layerError{outside, fmt.Sprintf("%.80q", path.Join(dir, base))}
	}

	dir, exists := realDir(dir)
	switch {
	case !exists:
		return nil
	case base == opaqueWhiteout:
		return t.removeLowerIn(dir)
	}
	return t.removeLower(path.Join(dir, hidden))
}

// removeLower removes a file or directory, except for what this layer has put there.
func (t *tree) removeLower(name string) error {
	if !t.own[name] {
		return os.RemoveAll(name)
	}

	if st, err := os.Lstat(name); err != nil || !st.IsDir() {
		return nil
	}
	return t.removeLowerIn(name)
}

func (t *tree) removeLowerIn(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}

	for _, e := range entries {
		if err := t.removeLower(path.Join(dir, e.Name())); err != nil {
			return err
		}
	}
	return nil
}

// setDirTimes sets the modification times of the layer's directories. It must run last, because
// creating a file changes its directory's time.
func (t *tree) setDirTimes() {
	for name, modified := range t.dirTimes {
		setTime(name, modified)
	}
}

// setTime sets the time of a file, and does not follow a symbolic link. A time that the system cannot store is dropped.
func setTime(name string, modified time.Time) {
	if ts, err := unix.TimeToTimespec(modified); err == nil {
		unix.UtimesNanoAt(unix.AT_FDCWD, name, []unix.Timespec{ts, ts}, unix.AT_SYMLINK_NOFOLLOW)
	}
}
