// Package taskbuild turns local files into tasks. submit, map, retry, calls and the Go API all use it. It parses no flags, prints
// nothing, and is not part of the stable API.
//
// A job is its Shared part and a list of items. A single submission is a list of one, whose Item has no files.
//
//	b := taskbuild.New(shared)
//	b.Read()             // reads the shared files; it needs no agent
//	b.Upload(ctx, agent) // sends those that do not travel inside a task
//	b.Build(ctx, item)   // completes the task of each item, and sends its files
//	b.Release()          // when the agent has accepted all tasks
//
// A retry has no shared part, because its job has the rest of each task. Its items have only the files that it replaces.
//
// The rules are in these files:
//
//	inputs.go    patterns, colliding names, and files that travel anyway within a directory
//	code.go      the script, and the file of a function
//	project.go   the directory of a project, and names within it
//	setup.go     which files and variables a setup sees
//	item.go      which files and variables belong to one task; a task has one tree
//	outputs.go   the directories for outputs on the worker, and the places of results here
//	upload.go    sending and releasing contents
package taskbuild
