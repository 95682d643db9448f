// Package shellwords splits a command line into words. Package tasks/syntax/shell reads what a line means.
//
// Split accepts every line, because job logs and hints contain lines that no shell has checked. The libraries
// google/shlex, mattn/go-shellwords and mvdan.cc/sh reject unbalanced quotes, and each also drops comments or
// stops at operators.
package shellwords
