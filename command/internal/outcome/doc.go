// Package outcome turns the ends of tasks into exit statuses and messages.
//
// ExitStatus is the status for one task, and a Tally gives the status for several. Endings collects
// the last messages about the tasks of a target. A Summary groups many failures by their cause.
package outcome
