// Package retry has the command retry, which starts another round of a job.
//
// retry.go starts the rounds, files.go packs the files that are sent again, and wait.go follows the
// rounds to their end.
package retry
