// Package taskbuild adds local files to tasks, and uploads them. submit, map, retry, function calls
// and the Go API all use it. It parses no flags and prints nothing.
//
// A job consists of a Shared part, which is the same for all tasks, and one Item for each task. A
// single submission is a list of one Item, which has no files of its own.
//
//	b := taskbuild.New(shared)
//	b.Read()             // reads the shared files; needs no agent
//	b.Upload(ctx, agent) // uploads the ones that aren't embedded in the task
//	b.Build(ctx, item)   // for each item: completes its task, and uploads its files
//	b.Release()          // once the agent has accepted all tasks
//
// A retry has no shared files, unless it uploads the project again, because the original job
// already has the rest of each task. Its items contain only the files that it replaces or adds.
//
// The rules are in these files:
//
//	inputs.go    patterns, colliding names, and files that a directory already includes
//	code.go      the script, and the file that defines a function
//	project.go   the project's directory, and names within it
//	setup.go     which files and variables a setup sees
//	item.go      which files and variables belong to one task; a task has one tree
//	outputs.go   the output directories on the worker, and the local paths for results
//	upload.go    uploading and releasing contents
package taskbuild
