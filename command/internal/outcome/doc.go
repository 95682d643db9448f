// Package outcome turns the results of tasks into exit statuses and messages.
//
// ExitStatus returns the status for one task, and a Tally computes the status for several. Endings
// collects the messages to print when a job has ended. A Summary groups many failures by their
// cause.
package outcome
