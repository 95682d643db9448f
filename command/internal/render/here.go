package render

import (
	"fmt"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/agent/api"
)

// Usage formats a task's CPU and memory use for a table. Both are "-" if the task was not measured.
func Usage(t *api.HostTask) (cpu, memory string) {
	if t.CPUPercent == nil || t.MemoryBytes == nil {
		return "-", "-"
	}
	return fmt.Sprintf("%.0f%%", *t.CPUPercent), humanize.IBytes(uint64(*t.MemoryBytes))
}
