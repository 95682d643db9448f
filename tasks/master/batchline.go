package master

import (
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/wire"
)

// The Line of a batch is its Options.Command. A batch without one shows the command of its first task.

// lineOf returns the command line of an encoded task.
func lineOf(spec []byte) string {
	line, _ := wire.DecodeLine(spec)
	return line
}

// lineOfTotals returns the Line of an ended run. Totals that are not Verbatim may have {} for any word that resembled
// the first input, so the command of the first task replaces such a line.
func (m *Master) lineOfTotals(run tasks.ID, totals *record.Totals) string {
	if totals.Verbatim || !totals.Stored || !strings.Contains(totals.Line, "{}") {
		return totals.Line
	}

	var first tasks.ID
	m.mu.Lock()
	if item := m.retention.byID[run]; item != nil && len(item.blocks) > 0 {
		first = item.blocks[0].First
	}
	m.mu.Unlock()

	t, _, _, err := m.blocks.task(first)
	if err != nil { // the run is being removed, or is damaged
		return totals.Line
	}
	return t.Line()
}
