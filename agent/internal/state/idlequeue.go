package state

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// A state directory can have queued tasks that its agent does not run, because it was
// started without the role master, or because its identity is not that of the node to which
// the tasks were submitted. Such a queue stays on disk. Clients that ask for its tasks get
// an error that says how to run them.

// idleQueue is a queue that this agent does not run.
type idleQueue struct {
	master.KeptQueue
	why string // a sentence with the reason and the remedy
}

// IdleQueues are the queues in a state directory that its agent does not run.
type IdleQueues []idleQueue

// add adds the queue of a state directory if it has tasks. why is the reason and the remedy.
func (qs *IdleQueues) add(stateDir string, q master.KeptQueue, why string) {
	if q.Tasks == 0 {
		return
	}

	what := phrase.Plural(q.Tasks, "task", "tasks")
	*qs = append(*qs, idleQueue{q, fmt.Sprintf("%d queued %s in %s can't run: %s", q.Tasks, what, stateDir, why)})
}

// Reasons returns a sentence for each queue: the number of its tasks, the reason, and the remedy.
func (qs IdleQueues) Reasons() (list []string) {
	for _, q := range qs {
		list = append(list, q.why)
	}
	return list
}

// Explain replaces tasks.ErrUnknown for a task in an idle queue by an error that
// says how to run it. It returns other errors as they are.
func (qs IdleQueues) Explain(id tasks.ID, err error) error {
	for i := range qs {
		if errors.Is(err, tasks.ErrUnknown) && qs[i].Has(id) {
			return &api.Error{Code: api.CodeOwnerAway, Status: http.StatusServiceUnavailable, Message: fmt.Sprintf("task %s is waiting: %s", id, qs[i].why)}
		}
	}
	return err
}

// readQueues returns the queue in each journal of a state directory, by node id. open is the id of
// the node whose journal is in use, and that journal is skipped.
func readQueues(stateDir, open string) (map[string]master.KeptQueue, error) {
	entries, err := os.ReadDir(filepath.Join(stateDir, "journal"))
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}

	queues := map[string]master.KeptQueue{}
	for _, e := range entries {
		if !e.IsDir() || e.Name() == open {
			continue
		}

		readErr := journal.View(filepath.Join(stateDir, "journal", e.Name()), func(r journal.Reader) (err error) {
			queues[e.Name()], err = master.ReadQueue(r)
			return err
		})

		if readErr != nil && !isAbsent(readErr) {
			err = errors.Join(err, fmt.Errorf("journal of host %s: %w", e.Name(), readErr))
		}
	}
	return queues, err
}

// isAbsent reports whether a directory has no journal yet.
func isAbsent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) && !errors.Is(err, journal.ErrDamaged)
}

// CountQueued returns the number of queued tasks in a state directory that no agent uses.
func CountQueued(stateDir string) (n int, err error) {
	queues, err := readQueues(stateDir, "")
	for _, q := range queues {
		n += q.Tasks
	}
	return n, err
}

// FindIdleQueues finds and logs the queues that node's agent doesn't run. own is the journal of the
// node's own queue. If that queue isn't run either, why gives the reason, and is otherwise empty.
func FindIdleQueues(h *home.Home, node string, own journal.Reader, why string, logger *slog.Logger) (idle IdleQueues) {
	for _, err := range h.Passed {
		logger.Warn(fmt.Sprintf("agent: skipping an unused state directory, because %v", err))
	}

	queues, err := readQueues(h.StateDir, node)
	for other, kept := range queues {
		idle.add(h.StateDir, kept, fmt.Sprintf("the agent's key has changed (its ID was %s, and is now %s); "+
			"hint: restart the agent with the old key (node.key in the state directory, or -tls-key); hint: or submit the tasks again, and remove %s",
			other, node, filepath.Join(h.Path("journal"), other)))
	}

	if why != "" {
		kept, ownErr := master.ReadQueue(own)
		idle.add(h.StateDir, kept, why)
		err = errors.Join(err, ownErr)
	}

	if err != nil {
		logger.Warn("agent: can't read some journals, which may contain queued tasks", "err", err)
	}
	for _, q := range idle {
		logger.Warn("agent: " + q.why)
	}
	return idle
}
