package transfer

import (
	"fmt"
	"slices"
	"syscall"

	"github.com/scagent/scagent/tasks/errno"
	"github.com/scagent/scagent/tasks/store/tree"
)

// NoRoomError says that files of a task did not fit on a disk here. The other files of the task are complete.
type NoRoomError struct {
	names []string // in the work directory of the task
	cause syscall.Errno
}

func (e *NoRoomError) Error() string {
	var list tree.NameList
	for _, name := range e.names {
		list.Add(name)
	}
	return fmt.Sprintf("write %s: %v", list, e.cause)
}

func (e *NoRoomError) Unwrap() error { return e.cause }

// add records the file called name if err says that it did not fit, and reports whether it did so.
func (e *NoRoomError) add(name string, err error) bool {
	for _, cause := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT} {
		if errno.Is(err, cause) {
			e.names = append(e.names, name)
			e.cause = cause
			return true
		}
	}
	return false
}

// only returns the error for the wanted files, or nil if all of them did fit.
func (e *NoRoomError) only(wanted func(name string) bool) error {
	names := slices.DeleteFunc(slices.Clone(e.names), func(name string) bool { return !wanted(name) })
	if len(names) == 0 {
		return nil
	}
	return &NoRoomError{names: names, cause: e.cause}
}
