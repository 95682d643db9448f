package local

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Move renames a file, link or directory. Between two disks it copies, and removes the original when the copy is durable.
func Move(from, to string) error {
	if err := os.Rename(from, to); !CrossesDisks(err) {
		return err
	}

	temporary := filepath.Join(filepath.Dir(to), filetree.TemporaryPrefix+rand.Text())
	defer os.RemoveAll(temporary)

	if err := copyEntry(from, temporary); err != nil {
		return filetree.WithoutTemporary(err)
	}
	if err := os.Rename(temporary, to); err != nil {
		return err
	}
	if err := ledger.SyncFiles([]string{filepath.Dir(to)}); err != nil {
		return err
	}
	return os.RemoveAll(from)
}

// CrossesDisks reports whether a rename has failed because its paths are on two disks.
func CrossesDisks(err error) bool {
	const notSameDevice = syscall.Errno(17) // ERROR_NOT_SAME_DEVICE on Windows
	return errors.Is(err, syscall.EXDEV) || runtime.GOOS == "windows" && errors.Is(err, notSameDevice)
}

func copyEntry(from, to string) error {
	if target, err := os.Readlink(from); err == nil {
		return os.Symlink(target, to)
	}

	source, err := os.OpenFile(from, os.O_RDONLY|syscall.O_NONBLOCK, 0) // don't block if it is a pipe
	if err != nil {
		return err
	}
	defer source.Close()

	info, err := source.Stat()
	if err != nil {
		return err
	}
	if info.IsDir() {
		return copyDir(source, to, info.Mode().Perm())
	}

	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer target.Close()

	if _, err := filetree.CopySparse(target, source); err != nil {
		return err
	}
	if err := errors.Join(target.Chmod(info.Mode().Perm()), target.Sync(), target.Close()); err != nil {
		return err
	}
	return os.Chtimes(to, time.Time{}, info.ModTime())
}

// copyDir copies a directory recursively and syncs the copy. It skips sockets, such as the one that
// git's file monitor creates.
func copyDir(source *os.File, to string, mode os.FileMode) error {
	entries, err := source.ReadDir(-1)
	if err != nil {
		return err
	}
	if err := os.Mkdir(to, mode|0o700); err != nil {
		return err
	}

	for _, e := range entries {
		if e.Type() == os.ModeSocket {
			continue
		}
		if err := copyEntry(filepath.Join(source.Name(), e.Name()), filepath.Join(to, e.Name())); err != nil {
			return err
		}
	}
	return ledger.SyncFiles([]string{to})
}
