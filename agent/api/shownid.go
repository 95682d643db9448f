package api

import "github.com/scagent/scagent/tasks"

// A job with a single task has two IDs that differ in their last letters: its run's and its task's.
// Commands accept both, but people should only ever see the one that submit prints.

// ShownID returns the ID that users see for the job. That is the task's ID if the job has a single
// task, and otherwise the run's ID.
func (s *Submitted) ShownID() tasks.ID {
	if !s.Several && len(s.Tasks) == 1 {
		return s.Tasks[0].ID
	}
	return s.Run
}

// ShownID returns the ID that users see for the job. That is the task's ID if the job has a single
// task, and otherwise the run's ID.
func (r *RunSummary) ShownID() tasks.ID {
	if r.Task != nil && !r.Several {
		return r.Task.ID
	}
	return r.Run
}
