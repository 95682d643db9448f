// Package cmdflag parses the flags of a command.
//
// A Set wraps a flag.FlagSet. In addition, it allows flags after operands, and groups flags under
// titles for the help. The flag.Value types in values.go validate the user's input.
package cmdflag
