// Package projectdir reads the directory of a tasks.Project on the submitter's host.
//
// Locate finds the directory. Scan lists its files without reading them, checks the size limits,
// and divides them into parts, which are uploaded separately (see package project). The files of a
// part are read only if the agent doesn't already have it (see Part.Hash). Package inplace applies
// the tasks' changes to the directory.
package projectdir
