package workdir

import (
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"os"
	"runtime"
	"strconv"
	"sync"

	"github.com/scagent/scagent/tasks/store/filelock"
)

// Shortcut makes the path of TMPDIR short. Programs make Unix sockets there, whose paths may have only
// 107 bytes. While an attempt runs, a link leads to its directory. A spare directory keeps its link.
//
//	/tmp/scagent-tXXXXXXX/1  a link to ROOT/TASK-ATTEMPT
//
// No other user can change the links. RemoveRoot removes them, also after a crash.
type Shortcut struct {
	path string // constant

	// mu guards the fields below. It is held while the directory is checked or made.
	mu   sync.Mutex
	dir  *os.File // at path; nil: it is not made yet
	last int      // the number of the newest link
}

// NewShortcut returns a Shortcut for attempts in root, an absolute path. It makes nothing on disk.
func NewShortcut(root string) *Shortcut { return &Shortcut{path: shortcutPath(root)} }

// shortcutPath returns the directory of the links. Its t distinguishes it from the directories of
// sockets, which have the number of a user there.
func shortcutPath(root string) string {
	sum := sha256.Sum256([]byte(root))
	return "/tmp/scagent-t" + base32.StdEncoding.EncodeToString(sum[:])[:7]
}

// link makes a link to a directory, unless the earlier one, old, still leads there. The result is empty if
// there can be none.
func (s *Shortcut) link(to, old string) string {
	if s == nil || runtime.GOOS == "windows" {
		return ""
	}

	s.mu.Lock()
	err := s.open()
	s.last++
	link := s.path + "/" + strconv.Itoa(s.last)
	s.mu.Unlock()

	if target, _ := os.Readlink(old); err == nil && target == to {
		return old
	}
	if err != nil {
		return ""
	}
	if err := os.Symlink(to, link); err != nil {
		return ""
	}
	return link
}

// open makes the directory, unless it is still there. If /tmp was cleaned, another user can have taken
// the name. The directory is locked, because systemd-tmpfiles(8) removes old ones without a lock.
func (s *Shortcut) open() error {
	if s.dir != nil {
		made, err := s.dir.Stat()
		there, err2 := os.Lstat(s.path)
		if errors.Join(err, err2) == nil && os.SameFile(made, there) {
			return nil
		}
		s.dir.Close()
		s.dir = nil
	}

	RemoveAll(s.path) // an error: Mkdir fails
	if err := os.Mkdir(s.path, 0o700); err != nil {
		return err
	}
	if err := os.Chmod(s.path, 0o711); err != nil { // tasks may run as another user
		return err
	}

	dir, err := os.Open(s.path)
	if err == nil {
		filelock.Share(dir) // an error: this system cannot lock directories
		s.dir = dir
	}
	return err
}
