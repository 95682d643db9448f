// Package cmdflag parses the flags of a command.
//
// A Set wraps package flag: it also allows flags after operands, and groups them for the help. The
// types of the values (values.go) check what the user gives.
package cmdflag
