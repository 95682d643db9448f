package command

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
)

// noRoomError says that files of a task did not fit on a disk here. The other files of the task are complete.
type noRoomError struct {
	names []string // in the work directory of the task
	cause syscall.Errno
}

func (e *noRoomError) Error() string {
	var list tree.NameList
	for _, name := range e.names {
		list.Add(name)
	}
	return fmt.Sprintf("write %s: %v", list, e.cause)
}

func (e *noRoomError) Unwrap() error { return e.cause }

// add records the file called name if err says that it did not fit, and reports whether it did so.
func (e *noRoomError) add(name string, err error) bool {
	for _, cause := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT} {
		if errors.Is(err, cause) {
			e.names = append(e.names, name)
			e.cause = cause
			return true
		}
	}
	return false
}

// only returns the error for the wanted files, or nil if all of them did fit.
func (e *noRoomError) only(wanted func(name string) bool) error {
	names := slices.DeleteFunc(slices.Clone(e.names), func(name string) bool { return !wanted(name) })
	if len(names) == 0 {
		return nil
	}
	return &noRoomError{names: names, cause: e.cause}
}

// maxRoomPause is the longest time between two requests of explainNoRoom.
const maxRoomPause = 30 * time.Second

// explainNoRoom says once that a job cannot end because the disk of its agent is full. It asks the agent from time
// to time, since the stream of results has no notices.
func (w *waiter) explainNoRoom(ctx context.Context, id tasks.ID) {
	for pause := waitUnsaid; ; pause = min(2*pause, maxRoomPause) {
		if elapsed := wake.Wait(ctx, time.After(pause)); !elapsed {
			return
		}

		run, err := w.client.Run(ctx, id)
		if err != nil || !strings.HasPrefix(run.Waits, tasks.FilesWaitText) {
			continue // the stream reports an agent that does not answer
		}

		w.mu.Lock()
		w.env.inform("waiting: %s: %s", id.Short(), clean(run.Waits))
		w.mu.Unlock()
		return
	}
}
