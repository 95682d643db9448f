// Package taskmeta has keys of tasks.Task.Metadata that package tasks reads, and that are not part of its API.
package taskmeta

// Function is the name under which lists show a call.
const Function = "scagent-function"
