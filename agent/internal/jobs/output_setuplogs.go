package jobs

import (
	"context"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// SetupLogs returns the output of the setups of a job, a run or a task, the oldest first.
func (svc *Service) SetupLogs(ctx context.Context, id tasks.ID) ([]tasks.SetupLog, error) {
	c := call{route: "GET /v1/runs/{id}/setups", ref: Ref{ID: id}}
	return atOwner(ctx, svc, c, func() ([]tasks.SetupLog, error) {
		parts, err := svc.partsOf(Ref{ID: id, Rounds: true})
		if err != nil {
			return nil, err
		}

		all := []tasks.SetupLog{}
		for _, part := range parts {
			logs, err := svc.setupLogsOf(part)
			if err != nil {
				return nil, svc.unknown(id, err)
			}
			all = append(all, logs...)
		}
		return all, nil
	})
}

// setupLogsOf returns the setup logs of a run. If id is a task that has been assigned to workers,
// it returns only the logs from those workers.
func (svc *Service) setupLogsOf(id tasks.ID) ([]tasks.SetupLog, error) {
	run, err := svc.runOf(id)
	if err != nil {
		return nil, err
	}

	logs, err := run.SetupLogs()
	if len(logs) == 0 || run.ID() == id {
		return logs, err
	}

	t, err := svc.backend.Task(id)
	if t.Worker == "" {
		return logs, err
	}

	workers := map[string]bool{t.Worker: true}
	for _, past := range t.Past {
		workers[past.Worker] = true
	}
	return slices.DeleteFunc(logs, func(l tasks.SetupLog) bool { return !workers[l.Worker] }), nil
}
