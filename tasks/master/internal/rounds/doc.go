// Package rounds shows a run and its retries as one job, and plans the next round.
//
// Each task of the first run has a position in the job, and a round names the positions that it repeats (job.go). A job for
// several workers that was cancelled before its start has one task. Its round gets a task for each worker, and so adds
// positions.
//
// A Plan has the tasks, the options and the target of a retry (plan.go, target.go). A Remaker plans the rounds that make
// lost temporary files again (remake.go).
//
// The package reads a master through Source, and is called without the master's lock.
package rounds
