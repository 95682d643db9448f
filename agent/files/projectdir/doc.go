// Package projectdir reads the directory of a tasks.Project on the submitter's host. It is not part of the stable API.
//
// Locate finds the directory. Scan lists its files without reading them, checks the limits, and divides them into the parts
// of package project. A part is read only if the agent lacks it, see Part.Hash. Package inplace brings the changes back.
package projectdir
