// Package shebang inspects the first bytes of a file to find out how Unix would run it, either
// through a #! line or as a binary.
package shebang
