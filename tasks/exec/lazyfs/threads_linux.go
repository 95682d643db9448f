package lazyfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// status is the file /proc/ID/status of a thread.
type status string

func statusOf(thread int) (status, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", thread))
	return status(b), err
}

func (s status) number(field string, base int) uint64 {
	_, rest, _ := strings.Cut(string(s), "\n"+field+":\t")
	text, _, _ := strings.Cut(rest, "\n")
	n, _ := strconv.ParseUint(text, base, 64)
	return n
}

// isDying reports whether a thread has exited or will never run another instruction. Checking for a
// pending SIGKILL is enough, because the kernel turns every fatal signal into one.
func isDying(thread int) bool {
	s, err := statusOf(thread)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH)
	}

	const killBit = 1 << (unix.SIGKILL - 1)
	return (s.number("SigPnd", 16)|s.number("ShdPnd", 16))&killBit != 0
}

// agentsChildAbove returns the child of this process from which a thread descends, or 0.
func agentsChildAbove(thread int) (child int, err error) {
	const tries = 3 // an ancestor may exit meanwhile

	for range tries {
		if child, err = climb(thread); err == nil {
			break
		}
	}
	return child, err
}

func climb(thread int) (child int, err error) {
	agent := os.Getpid()
	for at := thread; at > 0; {
		s, err := statusOf(at)
		if err != nil {
			return 0, err
		}

		process, parent := int(s.number("Tgid", 10)), int(s.number("PPid", 10))
		if process == agent {
			return 0, nil
		}
		if parent == agent {
			return process, nil
		}
		at = parent
	}
	return 0, nil
}
