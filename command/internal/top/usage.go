package top

import (
	"context"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/render"
)

const (
	// usageEvery is how often the tasks of the selected run are measured.
	usageEvery = 2 * time.Second
	// usageColumn is the place of the figures among the columns of the tasks' pane.
	usageColumn = 3
)

// requestUsage requests the usage of the selected run if that is due. The request is separate, because a silent worker
// delays it.
func (w *watcher) requestUsage(ctx context.Context, c *client.Client) {
	m := w.model
	r := m.run()
	if r == nil || r.Running == 0 {
		m.usages = nil
		return
	}
	if !m.showsPanes() || time.Now().Before(w.usageDue) {
		return
	}

	id := r.Run
	w.usageDue = time.Now().Add(requestTimeout)
	w.start(ctx, func() func() {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		list, _ := c.Usage(ctx, id) // an older agent lacks the route, and the other requests show other errors
		return func() {
			m.usages = render.UsagesOf(list)
			m.showTasks(time.Now())
			w.usageDue = time.Now().Add(usageEvery)
		}
	})
}

// addUsage adds columns of figures to the cells of the visible rows, if one of these is a measured task.
func addUsage(columns []column, window []row, cells [][]string) []column {
	if !slices.ContainsFunc(window, hasUsage) {
		return columns
	}

	for i, r := range window {
		cpuTime, percent, memory := render.Figures(r.(*task).usage)
		cells[i] = slices.Insert(cells[i], usageColumn, cpuTime, percent, memory)
	}
	return slices.Insert(columns, usageColumn, column{"CPU TIME", 10, true}, column{"CPU", 6, true}, column{"MEMORY", 8, false})
}

func hasUsage(r row) bool {
	t, isTask := r.(*task)
	return isTask && t.usage != nil
}
