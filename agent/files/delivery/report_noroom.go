package delivery

import (
	"fmt"
	"syscall"

	"github.com/scagent/scagent/tasks/exec/errno"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// NoRoomError says that files of a task did not fit on a disk here. The task's other -out files are
// still written, but if it has a project, none of its changes are applied.
type NoRoomError struct {
	names []string // relative to the task's work directory
	cause syscall.Errno
}

func (e *NoRoomError) Error() string {
	var list filetree.NameList
	for _, name := range e.names {
		list.Add(name)
	}
	return fmt.Sprintf("can't write %s: %v", list, e.cause)
}

func (e *NoRoomError) Unwrap() error { return e.cause }

// add records the file called name if err says that it did not fit, and reports whether it did so.
func (e *NoRoomError) add(name string, err error) bool {
	cause := noRoomCause(err)
	if cause == 0 {
		return false
	}

	e.names = append(e.names, name)
	e.cause = cause
	return true
}

// noRoomCause returns ENOSPC or EDQUOT if err was caused by a full disk or quota, and 0 otherwise.
func noRoomCause(err error) syscall.Errno {
	for _, cause := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT} {
		if errno.Is(err, cause) {
			return cause
		}
	}
	return 0
}
