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
	// usageColumn is the index of the first CPU and memory column in the tasks pane.
	usageColumn = 3
)

// requestUsage asks for the CPU and memory use of the selected job's tasks, if it is time to do so.
// It is a separate request because an unresponsive worker delays it.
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
		list, _ := c.Usage(ctx, id) // other requests report any error
		return func() {
			m.usages = render.UsagesOf(list)
			m.showTasks(time.Now())
			w.usageDue = time.Now().Add(usageEvery)
		}
	})
}

// addUsage inserts the CPU and memory columns into columns and cells if any visible row in window
// is a measured task. It returns the new columns.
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
