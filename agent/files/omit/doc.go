// Package omit decides which files in the directories of -in stay on this host.
//
// A Filter applies the patterns of -exclude (pattern.go) and asks git for the files that it ignores (git.go). A Walk is
// the Filter within one directory. The Filter collects what its user should know, such as a pattern that matches
// nothing (report.go). A Record is stored with the job, so that a retry leaves out the same files.
//
// A file or directory that -in names itself is never left out.
package omit
