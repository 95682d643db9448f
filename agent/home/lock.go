package home

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/store/filelock"
)

// lock is a locked file. The process holds the lock until it calls release or ends.
type lock struct{ f *os.File }

// release gives up the lock. It does nothing if l is nil.
func (l *lock) release() {
	if l != nil {
		filelock.ReleaseClaim(l.f)
	}
}

// errRemoved is the error for a locked file that was removed or replaced. Such a lock keeps no
// other process out.
var errRemoved = errors.New("was removed")

// check returns an error if the lock has no effect, because its file was removed or replaced.
func (l *lock) check() error {
	mine, err := l.f.Stat()
	if err != nil {
		return err
	}

	there, err := os.Lstat(l.f.Name())
	if errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(mine, there) {
		return errRemoved
	}
	return err
}

// tryLock locks a file, and creates it if necessary. It returns filelock.ErrLocked if another
// process holds the lock. On systems other than Linux, that also happens while a client is checking
// the lock, and the agent then uses the next number.
//
// tryLock writes this process's ID into the file, so that holderGone can read it. If the write
// fails, later calls of takeLock won't wait for the lock.
func tryLock(path string) (*lock, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|noFollow, 0o600)
	if err != nil {
		return nil, err
	}

	err = filelock.TryClaim(f)
	if err == nil {
		if n, err := f.WriteString(holderLine()); err == nil {
			f.Truncate(int64(n)) // drops the line of MarkLeaving
		}
		return &lock{f}, nil
	}

	f.Close()
	if errors.Is(err, filelock.ErrLocked) {
		return nil, err
	}
	return nil, fmt.Errorf("lock %s: %w", path, err)
}

// holderLine returns the line that identifies this process in a lock file. Its length is constant,
// so that it can overwrite the old line on a full disk.
func holderLine() string { return fmt.Sprintf("%-10d %s\n", os.Getpid(), pidScope()) }

// locked reports whether a process holds the lock of a file.
func locked(path string) (bool, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|noFollow, 0)
	if err != nil {
		return false, err
	}
	defer f.Close()

	err = filelock.CheckClaim(f)
	if err == nil || errors.Is(err, filelock.ErrLocked) {
		return err != nil, nil
	}
	return false, fmt.Errorf("check the lock %s: %w", path, err)
}

// goneWithin is how long takeLock waits for the lock of a process that has ended. Only tests change
// it.
var goneWithin = 2 * time.Second

const lockPoll = 10 * time.Millisecond

// takeLock locks a file like tryLock, but waits briefly if the process that took the lock has
// ended. A child that the dead process had just forked keeps its open files, and so the lock, until
// it calls exec. An agent that restarts immediately must still get its number and directory back.
func takeLock(path string) (*lock, error) {
	for deadline := time.Now().Add(goneWithin); ; time.Sleep(lockPoll) {
		l, err := tryLock(path)
		if !errors.Is(err, filelock.ErrLocked) || !holderGone(path) || time.Now().After(deadline) {
			return l, err
		}
	}
}

// holderGone reports whether the process that took the lock has ended. It returns false for a
// process on another host, which is possible because hosts may share a home directory. A lock file
// without a pidScope is assumed to be local.
func holderGone(path string) bool {
	b, err := os.ReadFile(path)
	fields := strings.Fields(string(b))
	if err != nil || len(fields) == 0 {
		return false
	}

	pidText, scope := fields[0], fields[1:]
	if len(scope) > 0 && scope[0] != pidScope() {
		return false
	}

	pid, err := strconv.Atoi(pidText)
	return err == nil && pid > 0 && gone(pid)
}

// pidScope returns a string that identifies where this process's ID is meaningful: on this host
// since its last boot and, on Linux, in this PID namespace.
var pidScope = sync.OnceValue(func() string {
	name, _ := os.Hostname()
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // only Linux has this file and the next
	namespace, _ := os.Readlink("/proc/self/ns/pid")
	return fmt.Sprintf("%x", sha256.Sum256([]byte(name+"\n"+string(boot)+namespace)))[:16]
})
