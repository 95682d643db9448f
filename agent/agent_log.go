package agent

import (
	"io"
	"log"
	"log/slog"

	"github.com/scagent/scagent/tasks/observe/logs"
)

// loggers derives two loggers from Config.Logger (lines) and Config.Slog (records): one for the
// agent's parts, and one for registered functions. Both write to the logger that the program has
// set. If it has set neither, functions get slog's default logger.
func loggers(lines *log.Logger, records *slog.Logger) (parts *log.Logger, functions *slog.Logger) {
	switch {
	case records != nil:
		return logs.New(logs.Records(records)), records
	case lines.Writer() == io.Discard:
		return lines, slog.Default()
	}
	return lines, logs.ForFunctions(lines)
}
