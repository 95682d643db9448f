package top

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/render"
)

func TestOnlyRunningTasksShowTheirUsage(t *testing.T) {
	m := busyPool()
	m.usages = render.Usages{}
	for _, k := range m.statuses() {
		m.usages[k.ID] = &api.TaskUsage{CPUSeconds: 192, CPUPercent: 198, MemoryBytes: 3 << 20}
	}
	m.showTasks(noon)

	s := newScreen(100, 40)
	m.draw(s, noon)

	const figures = "3m12s  198%  3.0 MiB"
	if !strings.Contains(s.String(), figures) {
		t.Errorf("the screen lacks %q:\n%s", figures, s)
	}
	for line := range strings.Lines(s.String()) {
		if strings.Contains(line, figures) && !strings.Contains(line, "running") {
			t.Errorf("a task that does not run has figures: %s", line)
		}
	}
}
