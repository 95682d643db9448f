package top

import (
	"fmt"
	"time"

	"github.com/gdamore/tcell/v3"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// poolJob is a row of the view of the pool's jobs.
type poolJob struct {
	*api.PoolJob
	key string
}

// poolJobsOf returns the rows of jobs. Jobs without an id may look alike, so their keys are numbered.
func poolJobsOf(jobs []api.PoolJob) (rows []row) {
	seen := map[string]int{}
	for _, j := range jobs {
		key := fmt.Sprintln(j.ID, j.Agent, j.Owner, j.Name, j.QueuedAt.Unix())
		seen[key]++
		rows = append(rows, &poolJob{&j, fmt.Sprint(key, seen[key])})
	}
	return rows
}

func (j *poolJob) id() string { return j.key }

func (j *poolJob) texts() []string { return []string{j.Owner, j.Name, j.Command, j.Agent} }

func (j *poolJob) style() tcell.Style { return stylePlain.Bold(!j.ID.IsZero()) }

func (j *poolJob) cells(now time.Time) []string {
	return []string{
		render.PoolJobOwner(j.PoolJob),
		fmt.Sprint(j.Slots),
		fmt.Sprint(j.Waiting),
		durationText(max(0, now.Sub(j.QueuedAt.Time))),
		render.PoolJobName(j.PoolJob),
	}
}

func (j *poolJob) detail(time.Time) string {
	what := "a job"
	if !j.ID.IsZero() {
		what = "job " + j.ID.Short()
	}

	counts := fmt.Sprintf("%s on agent %s: %d running, %d waiting", what, j.Agent, j.Running, j.Waiting)
	return sentences(counts, j.Name, j.Command)
}

// draw draws the view between the first and the last line.
func (p *poolJobs) draw(g *canvas, now time.Time) {
	const maxWarningRows = 3

	y := 1
	g.put(0, y, g.width, p.summary(), stylePlain)
	y++

	detailY := g.height - 1 - detailRows
	for _, text := range p.warnings {
		rows := min(len(wrap(text, g.width)), maxWarningRows, (detailY-y)/2)
		g.paragraph(y, rows, text, styleWarn)
		y += rows
	}

	p.drawTable(g, now, y, detailY-y-1)

	if j := p.current(); j != nil {
		g.paragraph(detailY, detailRows, j.detail(now), stylePlain)
	}
}

// summary returns the line above the table.
func (p *poolJobs) summary() string {
	if p.answeredAt.IsZero() {
		return "asking all agents…"
	}

	n := len(p.unfiltered)
	if n == 0 && len(p.warnings) > 0 {
		return "no unfinished jobs found"
	}
	text := fmt.Sprintf("%d unfinished %s at %s", n, phrase.Plural(n, "job", "jobs"), p.answeredAt.Format(time.TimeOnly))
	return text + render.Prefixed(": ", p.holders)
}

// drawTable draws the titles in row y, and below it the jobs that fit into height.
func (p *poolJobs) drawTable(g *canvas, now time.Time, y, height int) {
	window := p.window(height)
	rows := make([][]string, len(window))
	for i, j := range window {
		rows[i] = j.cells(now)
	}
	columns := []column{{"OWNER", g.width / 4, false}, {"SLOTS", 6, true}, {"WAITING", 9, true}, {"AGE", 6, true}, {"NAME", 0, false}}
	fitColumns(columns, rows)

	drawTitles(g, y, columns, render.Prefixed("/", p.filter), styleFocus)

	for i, j := range window {
		y++
		selected := p.top+i == p.at
		style := j.style().Reverse(selected)

		g.fill(y, style)
		drawCells(g, y, columns, rows[i], func(int) tcell.Style { return style })
		if selected {
			g.put(0, y, 1, ">", style)
		}
	}
}

// keys returns the keys of the view for the last line.
func (p *poolJobs) keys() []string {
	keys := []string{"esc: back"}
	if j, isSelected := p.current().(*poolJob); isSelected && !j.ID.IsZero() {
		keys = append(keys, "enter: open")
	}
	return append(keys, "arrows: select", "/: filter")
}
