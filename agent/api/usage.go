package api

import "github.com/scagent/scagent/agent/api/schema"

// Aliases of the types for the CPU and memory usage of running tasks, which package schema
// documents.
type (
	TaskUsage  = schema.TaskUsage
	Unmeasured = schema.Unmeasured
)

// The reasons why a worker may report no usage for a task.
const (
	UnmeasuredNoAnswer  = schema.UnmeasuredNoAnswer
	UnmeasuredOldWorker = schema.UnmeasuredOldWorker
	UnmeasuredPlatform  = schema.UnmeasuredPlatform
)
