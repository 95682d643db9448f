// Package outside describes what a project's task needs from outside its project, which isn't
// uploaded: a file such as ../lib, or an activated virtualenv or conda environment.
//
// The submitter records these needs in the task's notes. A worker compares them with its own disk
// before it downloads anything, and gets no more tasks of the job if they aren't met.
//
// A program can also build such a path itself. So if the project lies in a git work tree, the worker
// hides its own version of that tree from the task.
package outside
