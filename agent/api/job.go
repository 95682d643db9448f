package api

import (
	"github.com/scagent/scagent/tasks"
)

// A job consists of its first run (the original submission) and its retries. By default, the routes
// for runs and tasks describe a single run. With job=1 in the query, the IDs of the first run stand
// for the whole job, and each task is shown with its newest result.

// JobParameter is the query parameter that asks about whole jobs, including their retries, instead
// of single runs.
const JobParameter = "job"

// OwnerParameter is the query parameter that restricts a list of runs or tasks to one owner.
const OwnerParameter = "owner"

// Schedule contains the fields of a RunOverview that apply only to schedules, including cancelled
// ones.
type Schedule struct {
	Every   string   `json:"every"`             // as in OptionsSpec
	LastRun tasks.ID `json:"last_run,omitzero"` // zero: it has not run yet
	Program string   `json:"program,omitempty"` // as in OptionsSpec
}
