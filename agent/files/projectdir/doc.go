// Package projectdir reads the directory of a tasks.Project on the submitter's host.
//
// Locate finds the directory. Scan lists its files without reading them, and checks the size limits.
// Package dirsend then uploads them, and package inplace applies the tasks' changes to the directory.
package projectdir
