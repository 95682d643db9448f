// Package outside describes what a project's task needs from outside its project, which isn't
// uploaded: a file such as ../lib, or an activated virtualenv or conda environment.
//
// The submitter records these needs in the task's notes. A worker compares them with its own disk
// before it downloads anything, and gets no more tasks of the job if they aren't met.
package outside
