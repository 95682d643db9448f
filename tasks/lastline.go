package tasks

import (
	"bytes"
	"slices"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// These patterns match parts of the report that Node.js prints for an uncaught exception: the
// source line, carets below it, the error, its stack, and finally the Node.js version.
var (
	nodeVersion = text.MustCompile(`^Node\.js v[0-9]`)
	nodeCarets  = text.MustCompile(`^\s*\^+\s*$`)
	nodeError   = text.MustCompile(`^\[?\w*(Error|Exception)\b`)
)

// causeLine returns the line of a program's standard error that says why it failed. That is the last one, except for Node.js.
func causeLine(stderr []byte) []byte {
	last := stderr[bytes.LastIndexByte(stderr, '\n')+1:]
	if !nodeVersion.Match(last) {
		return last
	}

	lines := slices.DeleteFunc(bytes.Split(stderr, []byte("\n")), func(l []byte) bool { return len(bytes.TrimSpace(l)) == 0 })
	for i := len(lines) - 2; i >= 0; i-- {
		followsCarets := i > 0 && nodeCarets.Match(lines[i-1])
		if followsCarets || nodeError.Match(lines[i]) {
			return bytes.TrimSpace(lines[i])
		}
	}
	return last
}
