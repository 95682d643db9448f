package home

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// ReadFile returns the first max bytes of a regular file, and its FileInfo. For any other kind of
// file, it returns a *fs.PathError, as if the file couldn't be opened.
func ReadFile(path string, max int64) ([]byte, fs.FileInfo, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // without O_NONBLOCK, a FIFO with no writer would block
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()

	fi, err := f.Stat()
	if err != nil {
		return nil, nil, err
	}
	if !fi.Mode().IsRegular() {
		return nil, nil, &fs.PathError{Op: "open", Path: path, Err: errors.New("not a regular file")}
	}

	b, err := io.ReadAll(io.LimitReader(f, max))
	return b, fi, err
}

// ReadJSON decodes a small file into v, and reports whether that succeeded.
func ReadJSON(path string, v any) bool {
	b, _, err := ReadFile(path, 64<<10)
	return err == nil && json.Unmarshal(b, v) == nil
}

// WriteFile replaces a file atomically: after a power failure, it has either the old contents or
// all of the new ones. The file gets exactly this mode, regardless of the umask, before it is
// renamed into place.
func WriteFile(path string, b []byte, mode fs.FileMode) error {
	prepare := func(f *os.File) error { return f.Chmod(mode) }
	return fsutil.WriteAtomically(path, b, fsutil.WriteOptions{Prepare: prepare})
}

// WriteJSON atomically replaces a file with v, encoded as one line of JSON. Only the owner can read
// the file.
func WriteJSON(path string, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return WriteFile(path, append(b, '\n'), 0o600)
}

// RewriteFile replaces a file atomically, like WriteFile. It also creates the directory if
// necessary. If the existing file belongs to another user, it keeps its owner and group.
func RewriteFile(path string, b []byte, mode fs.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}

	prepare := func(f *os.File) error {
		if err := f.Chmod(mode); err != nil {
			return err
		}
		return keepOwner(path, f)
	}
	return fsutil.WriteAtomically(path, b, fsutil.WriteOptions{Prepare: prepare})
}

// InGroup reports whether this process is in a group.
func InGroup(gid int) bool {
	gids, _ := os.Getgroups() // with an error, only the primary group counts
	return gid == os.Getegid() || slices.Contains(gids, gid)
}

// keepOwner gives a new file the owner of the old one. It changes the open file, not its name: the
// owner may control the directory, and could replace the name by a link to a file of another user.
func keepOwner(old string, f *os.File) error {
	fi, err := os.Stat(old)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	if uid, gid, ok := FileOwner(fi); ok && uid != os.Geteuid() {
		return f.Chown(uid, gid)
	}
	return nil
}
