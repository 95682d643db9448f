package top

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gdamore/tcell/v3"

	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// pane is a part of the screen that can have the focus.
type pane int

const (
	paneMembers pane = iota
	paneRuns
	paneTasks
	numPanes
)

// row is a member, a run or a task in its pane.
type row interface {
	id() string                   // identifies the row within its pane
	texts() []string              // the texts that the filter searches
	cells(now time.Time) []string // one for each column
	style() tcell.Style
	detail(now time.Time) string // a longer description, shown when it is selected
}

// list contains the rows of a pane and the selection. Once the user has chosen a row, it stays
// selected as other rows come and go. Until then, the first row is selected.
type list struct {
	unfiltered []row
	rows       []row // the rows that match the filter
	filter     string

	at      int  // index of the selected row
	top     int  // index of the first visible row
	visible int  // number of rows that fit, as drawn last
	moved   bool // the user has moved the selection
}

// applyFilter recomputes rows from the filter, and keeps the user's selection if possible.
func (l *list) applyFilter() {
	was := l.current()
	l.rows = slices.DeleteFunc(slices.Clone(l.unfiltered), func(r row) bool {
		return !strings.Contains(strings.ToLower(strings.Join(r.texts(), "\n")), strings.ToLower(l.filter))
	})

	if !l.moved || was == nil {
		l.at = 0
	} else if i := slices.IndexFunc(l.rows, func(r row) bool { return r.id() == was.id() }); i >= 0 {
		l.at = i
	}
	l.choose(l.at)
}

// choose selects the row at index i, or the nearest.
func (l *list) choose(i int) { l.at = max(0, min(i, len(l.rows)-1)) }

// current returns the selected row, or nil.
func (l *list) current() row {
	if l.at >= len(l.rows) {
		return nil
	}
	return l.rows[l.at]
}

// window returns the n visible rows. It scrolls only as far as the selected row requires.
func (l *list) window(n int) []row {
	l.visible = n
	if l.at >= l.top+n {
		l.top = l.at - n + 1
	}
	l.top = max(0, min(l.top, l.at, len(l.rows)-n))
	return l.rows[l.top:min(l.top+n, len(l.rows))]
}

// column is a column of a pane.
type column struct {
	title string
	width int
	right bool // its cells are aligned to the right
}

// columnsOf returns the columns of a pane, with their largest widths on a screen of the given width. The
// last column gets the rest of the row.
func columnsOf(p pane, width int) []column {
	return [numPanes][]column{
		{{"MEMBER", width / 4, false}, {"ROLES", 14 + width/20, false}, {"SLOTS", 9, true}, {"LOAD/CPUS", 9, true}, {"WORK", 0, false}},
		{{"JOB", 9, false}, {"ENDED", 13, true}, {"FAILED", 6, true}, {"RATE", 7, true}, {"TIME", 6, true}, {"COMMAND", max(12, width/4-8), false}, {"WHY", 0, false}},
		{{"TASK", 9, false}, {"WORKER", width / 5, false}, {"TIME", 6, true}, {"INPUT", width / 4, false}, {"WHY", 0, false}},
	}[p]
}

// rowWords gives the noun for a row in each pane.
var rowWords = [numPanes]string{"member", "job", "task"}

// fitColumns shrinks each column to the width of its widest cell, if that is less than its current
// width. A column whose cells are all empty gets width 0.
func fitColumns(columns []column, rows [][]string) {
	for i := range columns {
		c := &columns[i]
		width := 0
		for _, cells := range rows {
			width = max(width, textWidth(cells[i]))
		}
		if width > 0 || len(rows) == 0 {
			width = max(width, textWidth(c.title))
		}
		c.width = min(c.width, width)
	}
}

// drawCells draws a row of cells, and leaves out columns of width 0. The last cell with text may
// use the rest of the row.
func drawCells(g *canvas, y int, columns []column, cells []string, style func(column int) tcell.Style) {
	for len(cells) > 1 && cells[len(cells)-1] == "" {
		cells = cells[:len(cells)-1]
	}

	x := 1
	for i, text := range cells {
		c := &columns[i]
		shift := 0
		if c.width == 0 && i < len(columns)-1 {
			continue
		}

		width := c.width
		if i == len(cells)-1 {
			width = g.width - x
		} else if c.right {
			shift = max(0, width-textWidth(text))
		}
		g.put(x+shift, y, width-shift, text, style(i))
		x += c.width + 2
	}
}

// drawTitles draws the column titles in row y, and the list's title at the right end of that row.
func drawTitles(g *canvas, y int, columns []column, title string, style tcell.Style) {
	titles := make([]string, len(columns))
	for i, c := range columns {
		titles[i] = c.title
	}

	g.fill(y, style)
	drawCells(g, y, columns, titles, func(int) tcell.Style { return style })
	g.put(g.width-textWidth(title)-1, y, g.width, title, style)
}

// drawPane draws the titles of a pane and its columns in row y, and below it the rows that
// fit into height.
func (m *model) drawPane(g *canvas, now time.Time, p pane, y, height int) {
	l := &m.lists[p]
	window := l.window(height)
	rows := make([][]string, len(window))
	for i, r := range window {
		rows[i] = r.cells(now)
	}
	columns := l.addOwners(columnsOf(p, g.width), window, rows, g.width)
	columns = addUsage(columns, window, rows)
	columns = l.addGPUs(columns, window, rows)
	fitColumns(columns, rows)

	style := styleTitle
	if m.focus == p {
		style = styleFocus
	}
	drawTitles(g, y, columns, m.title(p), style)

	if len(rows) == 0 && height > 0 {
		g.put(1, y+1, g.width-1, m.emptyText(p), styleFaint)
	}

	last := len(columns) - 1
	for i, r := range window {
		y++
		selected := l.top+i == l.at
		reverse := selected && p == m.focus
		g.fill(y, stylePlain.Reverse(reverse))
		drawCells(g, y, columns, rows[i], func(column int) tcell.Style {
			showsState := column == 0 && p != paneMembers
			showsReason := column == last && (p == paneMembers || r.style() == styleBad)
			if showsState || showsReason {
				return r.style().Reverse(reverse)
			}
			return stylePlain.Reverse(reverse)
		})
		if selected && (p == m.focus || p == paneRuns) { // the jobs pane always marks its selection, whose tasks are shown
			g.put(0, y, 1, ">", styleStrong.Reverse(reverse))
		}
	}
}

// title returns a pane's title: the number of rows, the position of the selection if they don't all
// fit, and any active filters.
func (m *model) title(p pane) string {
	l := &m.lists[p]
	r := m.run()
	more := ""
	hasMoreRuns := p == paneRuns && m.moreRuns
	hasMoreTasks := p == paneTasks && r != nil && r.Count > wholeRun
	if hasMoreRuns || hasMoreTasks {
		more = "+"
	}

	title := fmt.Sprintf("%d%s", len(l.rows), phrase.Plural(len(l.rows), " "+rowWords[p], more+" "+rowWords[p]+"s"))
	if len(l.rows) > l.visible && l.visible > 0 {
		title = fmt.Sprintf("%d of %s", l.at+1, title)
	}
	if p == paneTasks && m.tab != 0 {
		title = fmt.Sprintf("only %s: %s", tabs[m.tab], title)
	}
	if l.filter != "" {
		title += " /" + l.filter
	}
	return title
}

// emptyText says why a pane has no rows.
func (m *model) emptyText(p pane) string {
	r := m.run()
	awaitsTasks := p == paneTasks && m.answered[p].at.IsZero() && m.statuses() == nil

	switch {
	case p == paneTasks && r == nil:
		return ""
	case m.lists[p].filter != "":
		return fmt.Sprintf("no %s matches the filter", rowWords[p])
	case p == paneMembers || m.info.ID == "" || awaitsTasks:
		return "loading…"
	case p == paneRuns:
		return fmt.Sprintf("agent %s has no jobs yet. Try: scagent submit -all hostname", m.info.Name)
	case m.tab != 0:
		return fmt.Sprintf("the job has no %s tasks", tabs[m.tab])
	}
	return r.counts()
}
