package render

import (
	"fmt"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/agent/api"
)

// Usage returns the cells for the processor and the memory of a task. Both are "-" if it was not measured.
func Usage(t *api.HostTask) (cpu, memory string) {
	if t.CPUPercent == nil || t.MemoryBytes == nil {
		return "-", "-"
	}
	return fmt.Sprintf("%.0f%%", *t.CPUPercent), humanize.IBytes(uint64(*t.MemoryBytes))
}
