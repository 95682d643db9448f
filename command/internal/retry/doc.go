// Package retry implements "scagent retry", which reruns a job's unsuccessful tasks. The tasks that
// one retry adds to a job are called a round.
//
// retry.go starts the rounds, files.go packs the files that are uploaded again, and wait.go follows
// the rounds until they end.
package retry
