// Package omit decides which files in -in directories and in a project are left out of the upload.
//
// A Filter applies the -exclude patterns (pattern.go), and asks git which files it ignores
// (git.go). A Walk applies a Filter to one directory. The Filter also collects warnings for the
// user, such as a pattern that matches nothing (report.go). A Record of the rules is stored with
// the job, so that a retry leaves out the same files.
//
// A file or directory that is itself listed with -in is never left out.
package omit
