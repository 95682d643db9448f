package render

import (
	"fmt"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// Usages has the usage of running tasks by their ids.
type Usages map[tasks.ID]*api.TaskUsage

// UsagesOf indexes the answer of an agent.
func UsagesOf(list []api.TaskUsage) Usages {
	usages := Usages{}
	for i := range list {
		usages[list[i].ID] = &list[i]
	}
	return usages
}

// Figures returns the texts for the figures of a task. All are empty if u is nil or has no figures.
func Figures(u *api.TaskUsage) (cpuTime, percent, memory string) {
	if u == nil || u.Unmeasured != "" {
		return "", "", ""
	}

	used := time.Duration(u.CPUSeconds * float64(time.Second))
	cpuTime = fmt.Sprintf("%.1fs", u.CPUSeconds)
	if used >= time.Minute {
		cpuTime = Duration(used.Round(time.Second))
	}
	return cpuTime, fmt.Sprintf("%.0f%%", u.CPUPercent), humanize.IBytes(uint64(u.MemoryBytes))
}

// UsageLine returns the figures of a task in one line, or why it has none. It is empty for nil.
func UsageLine(u *api.TaskUsage) string {
	switch {
	case u == nil:
		return ""
	case u.Unmeasured != "":
		return "CPU " + NotMeasured(u.Unmeasured)
	}

	cpuTime, percent, memory := Figures(u)
	return fmt.Sprintf("CPU %s (%s), %s", cpuTime, percent, memory)
}

// NotMeasured says why a task has no figures.
func NotMeasured(why api.Unmeasured) string {
	switch why {
	case api.UnmeasuredNoAnswer:
		return "not measured: the worker didn't respond"
	case api.UnmeasuredOldWorker:
		return "not measured: the worker's scagent is too old"
	case api.UnmeasuredPlatform:
		return "not measured: the worker doesn't run Linux"
	}
	return "not measured"
}
