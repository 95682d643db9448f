package secret

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/tasks/store/filelock"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// A secret is replaceable if scagent has made it unasked and no other host has it. Joining a pool
// replaces only such a secret, so no host leaves a real pool by accident.

const (
	// ReplaceableComment is the first line of a file with a replaceable secret.
	ReplaceableComment = "# only on this host"
	replaceableLine    = ReplaceableComment + "\n"

	// UnaskedSuffix, appended to the path of a secret file, gives the file whose presence makes
	// IsUnasked true. Rewriting the secret file would lose a comment.
	UnaskedSuffix = ".unasked"
	// UnaskedText is the content of that file, which is only for people.
	UnaskedText = "While this file exists, an agent that runs as root runs tasks as nobody, unless it has -run-as.\n"

	// OldSuffix gives the file with the secret that Replace has replaced last.
	OldSuffix  = ".old"
	lockSuffix = ".lock"

	lockPoll     = 10 * time.Millisecond
	lockPatience = 10 * time.Second
)

// ErrShared means that a secret file wasn't replaced, because other hosts may have its secret.
var ErrShared = errors.New("this host already has a secret that other hosts may share")

// IsReplaceable reports whether the file at path contains a replaceable secret.
func IsReplaceable(path string) bool {
	b, _, _ := home.ReadFile(path, int64(len(replaceableLine))) // empty after an error
	return bytes.HasPrefix(b, []byte(ReplaceableComment))
}

// IsUnasked reports whether the secret at path was made unasked, or has come through -code. The user
// has then never chosen to give the pool root's rights. It stays true when the secret is shared,
// rotated, or replaced by an invitation.
func IsUnasked(path string) bool {
	if IsReplaceable(path) { // checked first, because MarkShared creates the file before it drops the comment
		return true
	}
	_, err := os.Lstat(path + UnaskedSuffix)
	return err == nil
}

// MarkUnasked makes IsUnasked true for the secret at path.
func MarkUnasked(path string) error {
	if _, err := os.Lstat(path + UnaskedSuffix); err == nil {
		return nil
	}
	return home.RewriteFile(path+UnaskedSuffix, []byte(UnaskedText), 0o600)
}

// MarkShared ends the replaceability of the secret at path, and returns the file's secrets. Call it
// before the secret can reach another host.
func MarkShared(path string) (Chain, error) {
	if !IsReplaceable(path) {
		return Load(path)
	}

	var chain Chain
	err := withLock(path, func() (err error) {
		if chain, err = Load(path); err != nil || !IsReplaceable(path) {
			return err
		}
		if err := MarkUnasked(path); err != nil {
			return err
		}
		return chain.Save(path)
	})
	if err != nil {
		return nil, fmt.Errorf("can't record that other hosts get this secret: %w; hint: make the file and its directory writable", err)
	}
	return chain, nil
}

// CheckReplaceable returns ErrShared unless the file at path is missing or replaceable.
func CheckReplaceable(path string) error {
	if _, err := os.Lstat(path); err == nil && !IsReplaceable(path) {
		return ErrShared
	}
	return nil
}

// Replace writes c to path if CheckReplaceable allows it, and keeps the old secret in a file with
// OldSuffix. Running agents adopt the new secret within seconds. isUnasked is the later result of
// IsUnasked.
func Replace(path string, c Chain, isUnasked bool) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("secret file: %w", err)
	}

	replace := func() error {
		if err := CheckReplaceable(path); err != nil {
			return err
		}

		if old, err := Load(path); err == nil {
			if err := old.Save(path + OldSuffix); err != nil {
				return err
			}
		}

		// In this order, a crash never leaves an unasked secret without its mark.
		if isUnasked {
			if err := MarkUnasked(path); err != nil {
				return err
			}
		}
		if err := c.Save(path); err != nil {
			return err
		}
		if !isUnasked {
			return os.RemoveAll(path + UnaskedSuffix)
		}
		return nil
	}

	return withLock(path, replace)
}

// withLock calls change while no other process shares or replaces the secret at path, and makes the
// change durable.
func withLock(path string, change func() error) error {
	if _, err := os.Lstat(path); err == nil { // a missing secret can't be shared meanwhile
		f, err := lock(path + lockSuffix)
		if err != nil {
			return fmt.Errorf("secret file: %w", err)
		}
		defer filelock.Release(f)
	}

	if err := change(); err != nil {
		return err
	}
	return fsutil.SyncDir(filepath.Dir(path))
}

func lock(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}

	for range lockPatience / lockPoll {
		if err = filelock.TryLock(f); !errors.Is(err, filelock.ErrLocked) {
			break
		}
		time.Sleep(lockPoll)
	}
	if err != nil {
		f.Close()
		return nil, fmt.Errorf("lock %s: %w", path, err)
	}
	return f, nil
}
