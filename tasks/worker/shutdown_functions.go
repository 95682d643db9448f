package worker

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
)

// A registered function runs in this process, so nothing can end one that ignores its context.

func (a *attempt) isRegisteredFunction() bool {
	return a.task.Kind == tasks.Function && a.task.Ship == ""
}

// RunsOnlyFunctions reports whether all of the worker's attempts are calls of registered functions.
func (w *Worker) RunsOnlyFunctions() bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, a := range w.attempts {
		if !a.isRegisteredFunction() {
			return false
		}
	}
	return true
}

// AbandonFunctions makes Close return without waiting for the registered functions that are still
// running. The error from Close then lists them. Call it after Stop.
func (w *Worker) AbandonFunctions() {
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, a := range w.attempts {
		if a.phase == wire.Running && a.isRegisteredFunction() && a.hasGoroutine.Load() && !a.isAbandoned {
			a.isAbandoned = true
			w.wg.Done()
		}
	}
}

// errStillRunning returns an error that lists the runners which have not returned after Close, or
// nil.
func (w *Worker) errStillRunning() error {
	w.mu.Lock()
	defer w.mu.Unlock()

	var others []string
	calls := map[string][]string{} // by the name of the function
	for _, a := range w.attempts {
		switch id := a.key.Task.String(); {
		case a.phase != wire.Running:
		case a.isRegisteredFunction():
			calls[a.task.Name] = append(calls[a.task.Name], id)
		default:
			others = append(others, id)
		}
	}

	var errs []error
	for _, name := range slices.Sorted(maps.Keys(calls)) {
		ids := strings.Join(calls[name], " ")
		errs = append(errs, fmt.Errorf("worker: the function %q has not returned after its context ended, and is still running for the tasks %s", name, ids))
	}
	if len(others) > 0 {
		errs = append(errs, fmt.Errorf("worker: %d runners have not returned after they were stopped: tasks %v", len(others), others))
	}
	return errors.Join(errs...)
}
