package master

import "github.com/scagent/scagent/tasks/wire"

// The Line of a batch is its Options.Command. A batch without one shows the command of its first task.

// lineOf returns the command line of an encoded task.
func lineOf(spec []byte) string {
	line, _ := wire.DecodeLine(spec)
	return line
}
