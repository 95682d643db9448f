// Package rounds presents a run and its retries as one job, and plans the next retry. Each retry is
// a separate run, called a round.
//
// Each task of the first run has a position in the job, and a round lists the positions that it
// repeats (job.go). A round can also add positions. For example, a job for several workers that was
// cancelled before it started has only one task, but its round gets a task for each worker.
//
// A Plan contains the tasks, the options and the target of a retry (plan.go, target.go). A Remaker
// plans remakes, which are rounds that recreate lost temporary files (remake.go).
//
// The package reads a master's state through Source. It must be called without the master's lock.
package rounds
