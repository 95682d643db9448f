// Package jobs has the commands that show or change submitted jobs: tasks, status, logs, wait,
// fetch and cancel. Each has a file of its name. ids.go resolves the ids that they get as operands.
package jobs
