package top

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gdamore/tcell/v3"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Above the panes, top lists the tasks of all users that are running on the agent's host. The agent
// doesn't report their IDs, so this list can't get the focus.

// hereEvery is how often top asks for the tasks running on this host. The agent has to scan all
// processes for each answer.
const hereEvery = 2 * time.Second

// requestHere asks for the tasks running on this host, if it is time to do so. It is a separate
// request because the agent needs time to measure them.
func (w *watcher) requestHere(ctx context.Context, c *client.Client) {
	m := w.model
	if !slices.Contains(m.info.Roles, "worker") {
		m.here = nil
		return
	}
	if !m.showsPanes() || time.Now().Before(w.hereDue) {
		return
	}

	w.hereDue = time.Now().Add(requestTimeout)
	w.start(ctx, func() func() {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		list, _ := c.TasksHere(ctx) // other requests report any error
		return func() {
			m.here = list
			w.hereDue = time.Now().Add(hereEvery)
		}
	})
}

// drawHere draws the oldest tasks running on this host, starting at row y, and returns the number
// of rows used. It always leaves the panes their minimum height.
func (m *model) drawHere(g *canvas, now time.Time, y int) int {
	spare := g.height - leastHeight - y
	shown := m.here[:max(0, min(len(m.here), g.height/6, spare))]
	if len(shown) == 0 {
		return 0
	}

	rows := make([][]string, len(shown))
	for i := range shown {
		rows[i] = hereCells(&shown[i], now)
	}
	columns := []column{{"OWNER", g.width / 4, false}, {"TIME", 6, true}, {"CPU", 6, true}, {"MEMORY", 8, true}, {"NAME", 0, false}}
	fitColumns(columns, rows)

	title := fmt.Sprintf("%d %s on this host", len(m.here), phrase.Plural(len(m.here), "task", "tasks"))
	if len(shown) < len(m.here) {
		title = fmt.Sprintf("%d of %s", len(shown), title)
	}
	drawTitles(g, y, columns, title, styleTitle)

	for i, cells := range rows {
		drawCells(g, y+1+i, columns, cells, func(int) tcell.Style { return stylePlain })
	}
	return 1 + len(rows)
}

func hereCells(t *api.HostTask, now time.Time) []string {
	cpu, memory := render.Usage(t)
	name := render.If(t.Stopping, "stopping: ") + cmp.Or(t.Name, t.Command, string(t.Kind))
	return []string{cmp.Or(t.Owner, "from "+t.From), durationText(now.Sub(t.StartedAt)), cpu, memory, name}
}
