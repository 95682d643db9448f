package render

import (
	"fmt"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// Usages contains the CPU and memory use of running tasks, by task ID.
type Usages map[tasks.ID]*api.TaskUsage

// UsagesOf indexes a list of task usages by task ID.
func UsagesOf(list []api.TaskUsage) Usages {
	usages := Usages{}
	for i := range list {
		usages[list[i].ID] = &list[i]
	}
	return usages
}

// Figures formats a task's CPU time, current CPU percentage and memory use. All are empty if u is
// nil or the task wasn't measured.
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

// UsageLine formats a task's CPU and memory use on one line, or says why it wasn't measured. It
// returns "" if u is nil.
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

// NotMeasured says why a task's CPU and memory use wasn't measured.
func NotMeasured(why api.Unmeasured) string {
	switch why {
	case api.UnmeasuredNoAnswer:
		return "not measured: the worker didn't respond"
	case api.UnmeasuredPlatform:
		return "not measured: the worker doesn't run Linux"
	}
	return "not measured"
}
