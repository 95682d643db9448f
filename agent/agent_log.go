package agent

import (
	"io"
	"log"
	"log/slog"

	"github.com/scagent/scagent/tasks/observe/logs"
)

// loggers returns the logger for the configurations of the agent's parts, and the logger for
// functions. Both write to the logger that the program gave.
func loggers(lines *log.Logger, records *slog.Logger) (parts *log.Logger, functions *slog.Logger) {
	switch {
	case records != nil:
		return logs.New(logs.Records(records)), records
	case lines.Writer() == io.Discard:
		return lines, slog.Default()
	}
	return lines, logs.ForFunctions(lines)
}
