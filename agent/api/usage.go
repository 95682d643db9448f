package api

import "github.com/scagent/scagent/agent/api/schema"

// Types for the usage of running tasks, see package schema.
type (
	TaskUsage  = schema.TaskUsage
	Unmeasured = schema.Unmeasured
)

// The reasons why a worker gives no figures.
const (
	UnmeasuredNoAnswer  = schema.UnmeasuredNoAnswer
	UnmeasuredOldWorker = schema.UnmeasuredOldWorker
	UnmeasuredPlatform  = schema.UnmeasuredPlatform
)
