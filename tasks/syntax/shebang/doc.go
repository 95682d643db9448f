// Package shebang inspects the first bytes of a file to find out how Unix would run it, either
// through a #! line or as a binary. It is one of scagent's building blocks, and isn't meant for
// direct use, though its exported names stay compatible.
package shebang
