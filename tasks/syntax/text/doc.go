// Package text reads and matches what users type.
//
// # Files
//
// [Read] and [ReadFile] return the contents of a text file as UTF-8, whichever editor wrote it.
// They remove a byte-order mark, and decode UTF-16 if the mark says so. Text without a mark is left
// unchanged. If it should be UTF-8 and isn't, the error gives the line and says how to fix it. The
// package does not guess code pages.
//
// # JSON
//
// [JSONSyntax] and [JSONError] describe a mistake in a JSON text in terms of its own keys and
// characters, and say what to write instead.
//
// # Words and patterns
//
// [Nearest] suggests the intended word for a misspelt one.
//
// [MustCompile] compiles a regular expression on first use. Otherwise, expressions in package-level
// variables would cost every process time and memory at startup.
package text
