// Package shell analyzes command lines for sh and bash.
//
// It is the only package that uses the parser mvdan.cc/sh. A line that cannot be parsed is treated
// as having no commands and no special syntax. It may therefore run on any worker, whose default
// shell reports the error.
package shell
