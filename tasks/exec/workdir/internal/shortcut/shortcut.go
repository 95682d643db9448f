// Package shortcut gives TMPDIR a short path, because programs create Unix sockets there, and a
// socket's path is limited to 107 bytes. While an attempt runs, a symbolic link points to its directory:
//
//	/tmp/scagent-tXXXXXXX/1  a link to ROOT/TASK-ATTEMPT
//
// A spare directory keeps its link between attempts. No other user can change the links.
// workdir.RemoveRoot removes them, even after a crash.
package shortcut

import (
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"os"
	"runtime"
	"strconv"
	"sync"

	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/store/filelock"
)

// Links makes the links for one root. It is safe for concurrent use. A nil *Links makes none.
type Links struct {
	path string // constant

	// mu guards the fields below. It is held while the directory is checked or made.
	mu   sync.Mutex
	dir  *os.File // the open directory at path, or nil until it is created
	last int      // the number of the newest link
}

// New returns the Links for attempts in root, an absolute path. It makes nothing on disk.
func New(root string) *Links { return &Links{path: Dir(root)} }

// Dir returns the directory that contains the links. The "t" distinguishes it from
// scagent's socket directories, which have a user id in that position.
func Dir(root string) string {
	sum := sha256.Sum256([]byte(root))
	return "/tmp/scagent-t" + base32.StdEncoding.EncodeToString(sum[:])[:7]
}

// Link returns a symbolic link that points to the directory to. It reuses the link old if that
// still points there, and otherwise creates a new one. It returns "" if no link can be made.
func (s *Links) Link(to, old string) string {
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

// open creates the directory for the links, unless the one that it created earlier is still there.
// It has to check, because another user could take the name after /tmp is cleaned. It locks the
// directory, because systemd-tmpfiles(8) removes old directories that aren't locked.
func (s *Links) open() error {
	if s.dir != nil {
		made, err := s.dir.Stat()
		there, err2 := os.Lstat(s.path)
		if errors.Join(err, err2) == nil && os.SameFile(made, there) {
			return nil
		}
		s.dir.Close()
		s.dir = nil
	}

	taskfs.RemoveAll(s.path) // if this fails, so does Mkdir
	if err := os.Mkdir(s.path, 0o700); err != nil {
		return err
	}
	if err := os.Chmod(s.path, 0o711); err != nil { // tasks may run as another user
		return err
	}

	dir, err := os.Open(s.path)
	if err == nil {
		filelock.Share(dir) // fails on systems that can't lock directories
		s.dir = dir
	}
	return err
}
