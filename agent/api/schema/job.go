package schema

import (
	"cmp"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/oldtext"
)

// A job consists of its first run and its retries. The routes about runs and tasks describe one run, unless the query has
// job=1. With it, the ids of the first run stand for the whole job, and each task has its newest result.

// JobParameter is the switch in the query that asks for jobs in place of runs.
const JobParameter = "job"

// RejectsJobParameter reports whether an error is that of an older agent, which does not know JobParameter.
func RejectsJobParameter(err error) bool { return UnknownParameter(err) == JobParameter }

// OwnerParameter restricts a list of runs or tasks to those of an owner.
const OwnerParameter = "owner"

// RejectsOwnerParameter reports whether an error is that of an older agent, which does not know OwnerParameter.
func RejectsOwnerParameter(err error) bool { return UnknownParameter(err) == OwnerParameter }

// UnknownParameter returns the parameter of a query that an agent has rejected because it does not know it, or "".
func UnknownParameter(err error) string {
	if err == nil {
		return ""
	}

	return cmp.Or(ErrorOf(err).UnknownParameter, oldtext.UnknownParameter(err.Error()))
}

// Schedule is the part of a RunOverview that only schedules have, also cancelled ones.
type Schedule struct {
	Every   string   `json:"every"`             // as in OptionsSpec
	LastRun tasks.ID `json:"last_run,omitzero"` // zero: it has not run yet
	Program string   `json:"program,omitempty"` // as in OptionsSpec
}
