package journal

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/shirou/gopsutil/v4/disk"

	"github.com/scagent/scagent/tasks/store/fsutil"
	"github.com/scagent/scagent/tasks/store/fulldisk"
)

// Names in the directory.
const (
	aboutFile     = "about" // for people, and for Salvage
	dbFile        = "tasks.db"
	valuesDir     = "values"  // value files, named by their hash
	tmpSuffix     = ".tmp"    // incomplete files, which Open removes
	damagedPrefix = "damaged" // copies that Salvage made
)

// aboutForm is the first line of aboutFile.
const aboutForm = "journal of node %s\n"

func valuePath(dir string, h sum) string {
	return filepath.Join(dir, valuesDir, hex.EncodeToString(h[:]))
}

// valueName parses the name of a value file, and returns the hash that it stands for.
func valueName(name string) (h sum, ok bool) {
	n, err := hex.Decode(h[:], []byte(name[:min(len(name), 2*len(h))]))
	return h, err == nil && n == len(h) && len(name) == 2*len(h)
}

// readValue reads a value file and verifies it.
func readValue(dir string, h sum) ([]byte, error) {
	path := valuePath(dir, h)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, damage(path, "the file is missing")
	}
	if err != nil {
		return nil, err
	}

	if sha256.Sum256(b) != h {
		return nil, damage(path, "its %d bytes don't match the hash in its name", len(b))
	}
	return b, nil
}

// checkValue checks the length of a value file or, if hashes is true, its hash.
func checkValue(dir string, h sum, size int64, hashes bool) error {
	if hashes {
		_, err := readValue(dir, h)
		return err
	}

	path := valuePath(dir, h)
	st, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return damage(path, "the file is missing")
	}
	if err == nil && st.Size() != size {
		return damage(path, "it has %d bytes, expected %d", st.Size(), size)
	}
	return err
}

// writeFile creates a file, which appears only when it is complete and synced.
func writeFile(path string, b []byte) error {
	if err := fsutil.WriteAtomically(path, b, fsutil.WriteOptions{Temp: path + tmpSuffix, Sync: syncContents}); err != nil {
		return err
	}
	return syncName(path)
}

// writeValue creates a value file. It needs no temporary name, because Open removes any file that
// no record refers to.
func writeValue(dir string, h sum, b []byte) error {
	if err := fulldisk.Check(dir); err != nil {
		return err
	}
	return os.WriteFile(valuePath(dir, h), b, 0o600)
}

// syncValues syncs the value files with the given hashes together, after writeValue has created
// them.
func syncValues(dir string, hashes []sum) error {
	if len(hashes) == 0 {
		return nil
	}

	var paths []string
	for _, h := range hashes {
		paths = append(paths, valuePath(dir, h))
	}

	err := cmp.Or(fsutil.SyncInDir(filepath.Join(dir, valuesDir), paths, syncFile, fsutil.SyncDirStrict)...)
	if err != nil && !noDescriptor(err) {
		return syncError{err}
	}
	return err
}

func syncFile(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}

// syncContents syncs f, and wraps any error in a syncError.
func syncContents(f *os.File) error {
	if err := f.Sync(); err != nil {
		return syncError{err}
	}
	return nil
}

// place renames a complete file, and syncs the new name.
func place(tmp, path string) error {
	if err := os.Rename(tmp, path); err != nil {
		return err
	}
	return syncName(path)
}

// syncName makes the name of a file durable.
func syncName(path string) error {
	err := fsutil.SyncDirStrict(filepath.Dir(path))
	if noDescriptor(err) {
		return err // the directory could not be opened, so no sync has failed
	}
	if err != nil {
		return syncError{err}
	}
	return nil
}

// FreeBytes returns the free space on dir's file system, or math.MaxInt64 if that is unknown.
func FreeBytes(dir string) int64 {
	u, err := disk.Usage(dir)
	if err != nil || u.Total == 0 { // some virtual file systems do not report their size
		return math.MaxInt64
	}
	return int64(u.Free)
}

// syncError is a failed sync. Linux reports the error only once and then drops the unwritten
// pages, so a second sync that succeeds proves nothing (Rebello et al., Can Applications Recover
// from fsync Failures?, USENIX ATC 2020).
type syncError struct{ error }

func (e syncError) Unwrap() error { return e.error }

// markSync wraps an error from bbolt in a syncError if it comes from a failed sync. Such an error
// is a system error that either has no path or has the operation "sync".
func markSync(err error) error {
	var path *fs.PathError
	var number syscall.Errno
	otherOperation := errors.As(err, &path) && path.Op != "sync"
	if otherOperation || !errors.As(err, &number) || number == syscall.EINTR {
		return err
	}
	return syncError{err}
}

// temporary reports whether a failed write may succeed later, for example when there is space
// again. It has to check the error's text, because bbolt has no error value for a file that cannot
// grow.
func temporary(err error) bool {
	if _, ok := errors.AsType[syncError](err); ok {
		return false
	}

	cannotGrow := strings.HasPrefix(err.Error(), "file resize error")
	return fsutil.NoSpace(err) || noDescriptor(err) || errors.Is(err, syscall.EINTR) || cannotGrow
}
