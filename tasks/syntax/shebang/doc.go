// Package shebang reads the beginning of a file that says how Unix starts it: a #! line, or the mark of a binary program.
// It is not part of the stable API.
package shebang
