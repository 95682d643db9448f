package delivery

import (
	"cmp"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/ledger"
)

// A conflict arises on this host, after its task has succeeded, so only the ledger knows of it.

// ConflictOfTasks returns the error text of the first conflict that this user's commands had when
// they applied the changes of the listed tasks, or "" if there was none.
func ConflictOfTasks(list ...api.TaskStatus) string {
	l := ledgerFor(list)
	for i := range list {
		if conflict := l.ConflictOfTask(idOf(&list[i])); conflict != "" {
			return conflict
		}
	}
	return ""
}

// ConflictOfJob is like ConflictOfTasks for a job, whose overview may not list all its tasks. If the
// overview is that of a single task, it considers only that task.
func ConflictOfJob(job *api.RunOverview) string {
	if conflict := ConflictOfTasks(job.Tasks...); conflict != "" || len(job.Tasks) >= job.Count {
		return conflict
	}

	l := ledgerFor(job.Tasks)
	conflict := l.ConflictOfRun(job.Run)
	if job.Retries != nil {
		for _, retry := range *job.Retries {
			conflict = cmp.Or(conflict, l.ConflictOfRun(retry))
		}
	}
	return conflict
}

func ledgerFor(list []api.TaskStatus) *ledger.Ledger {
	l := ledger.Open()
	if len(list) > 0 && hasProject(&list[0]) {
		l.UseProject(list[0].Origin.Project.Path)
	}
	return l
}
