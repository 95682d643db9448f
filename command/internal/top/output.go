package top

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/gdamore/tcell/v3"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// output is the view of the output of one task.
type output struct {
	task   *task // its last known state
	tail   *tail
	top    int  // number of the first visible line
	follow bool // keep showing the last lines as more are written

	width, height int // the size of the text area when it was last drawn
}

// scroll moves the view by a number of lines, stopping at the first or last line. Scrolling down to
// the bottom resumes following the output.
func (o *output) scroll(by int) {
	_, first, end := o.tail.read(0, 0)
	o.top = max(first, min(o.top+by, end-1))
	o.follow = by > 0 && o.top >= o.bottom()
}

// bottom returns the number of the first visible line when the last one is visible.
func (o *output) bottom() int {
	lines, _, end := o.tail.read(-o.height, o.height)
	top, rows := end, 0
	for _, l := range slices.Backward(lines) {
		rows += len(wrap(l.text, o.width))
		if rows > o.height {
			break
		}
		top--
	}
	return min(top, end-1) // the last line may be larger than the screen
}

// draw draws a title in row y, and the output in the height rows below it.
func (o *output) draw(g *canvas, now time.Time, current *task, y, height int) {
	if current != nil && current.ID == o.task.ID {
		o.task = current
	}
	o.width = g.width
	o.height = height
	if o.follow {
		o.top = o.bottom()
	}
	lines, first, end := o.tail.read(max(0, o.top), height)
	o.top = max(o.top, first)

	t := o.task
	title := " OUTPUT of " + t.name()
	if t.Worker != "" {
		title += " on " + t.Worker
	}
	title += ": " + string(t.State)
	if t.StartedAt != nil {
		title += " " + durationText(t.ran(now))
	}
	if t.why != "" {
		title += ", " + t.why
	}
	where := " following "
	if !o.follow {
		where = fmt.Sprintf(" line %d of %d, end: follow ", o.top-first+1, end-first)
	}
	g.fill(y, styleFocus)
	g.put(0, y, g.width-textWidth(where), title, styleFocus)
	g.put(g.width-textWidth(where), y, g.width, where, styleFocus)

	row, last := y+1, y+height
	for _, l := range lines {
		parts := wrap(l.text, o.width)
		if skip := len(parts) - height; skip > 0 && o.follow {
			parts = parts[skip:]
		}
		for _, part := range parts {
			if row > last {
				return
			}
			g.put(0, row, g.width, part, l.style)
			row++
		}
	}
	if end == first {
		g.put(1, row, g.width, "no output yet", styleFaint)
	}
}

const (
	// maxLines is how many of the last lines of a task's output are always kept.
	maxLines = 5000
	// maxLineBytes is the length at which longer lines are split.
	maxLineBytes = 2000
)

// tail keeps the last lines that a task has written. write never waits for a reader.
type tail struct {
	mu      sync.Mutex
	lines   []line // the complete lines
	first   int    // the line number of lines[0], counted since reset
	streams [2]partial
}

type line struct {
	text  string
	style tcell.Style
}

// partial is the last line of a stream, which may not be complete.
type partial struct {
	text  []byte
	style tcell.Style
}

func newTail() *tail {
	t := &tail{}
	t.reset()
	return t
}

// reset removes everything.
func (t *tail) reset() {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.lines = nil
	t.first = 0
	t.streams = [2]partial{{}, {style: styleStrong}}
}

// write adds what the task wrote to standard output or standard error.
func (t *tail) write(stderr bool, data []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()

	p := &t.streams[0]
	if stderr {
		p = &t.streams[1]
	}

	for line := range bytes.Lines(data) {
		p.text = append(p.text, line...)
		if len(p.text) > maxLineBytes { // it may be hours of progress updates, separated by \r
			p.text = p.text[lastReturn(p.text):]
		}
		for len(p.text) > maxLineBytes {
			n := len(phrase.Cut(string(p.text[:maxLineBytes+1]), maxLineBytes))
			t.appendLine(p.line(n))
			p.text = p.text[n:]
		}
		if bytes.HasSuffix(p.text, []byte("\n")) {
			t.endLine(p)
		}
	}
}

// escapes matches escape sequences (ECMA-48). A string that has no end lasts until the end of the line.
var escapes = text.MustCompile(`\x1b([\]P^_X][^\a\x1b]*(\a|\x1b\\)?|\[[0-?]*[ -/]*[@-~]?|[ -/]*[0-~]?)`)

// lastReturn returns the index just after the last carriage return in text, where the visible part
// of the line starts. It ignores carriage returns at the very end.
func lastReturn(text []byte) int {
	return bytes.LastIndexByte(bytes.TrimRight(text, "\r\n"), '\r') + 1
}

// line returns the first n bytes as a terminal shows them: without escape sequences, and without text that a
// carriage return overwrites.
func (p *partial) line(n int) line {
	text := escapes.ReplaceAll(p.text[:n], nil)
	text = bytes.TrimRight(text[lastReturn(text):], "\r\n")
	for i := bytes.IndexByte(text, '\t'); i >= 0; i = bytes.IndexByte(text, '\t') {
		text = slices.Replace(text, i, i+1, bytes.Repeat([]byte(" "), 8-i%8)...)
	}
	return line{string(text), p.style}
}

// endLine completes a line.
func (t *tail) endLine(p *partial) {
	t.appendLine(p.line(len(p.text)))
	p.text = p.text[:0]
}

func (t *tail) appendLine(l line) {
	if len(t.lines) == 2*maxLines {
		t.lines = append(t.lines[:0], t.lines[maxLines:]...)
		t.first += maxLines
	}
	t.lines = append(t.lines, l)
}

// addRemark adds a faint line with a message from top itself.
func (t *tail) addRemark(text string) {
	t.mu.Lock()
	defer t.mu.Unlock()

	for i := range t.streams {
		if len(t.streams[i].text) > 0 {
			t.endLine(&t.streams[i])
		}
	}
	t.appendLine(line{text, styleFaint})
}

// read returns at most n lines, beginning with line number from. A negative number counts back from the end.
// first is the number of the first line that is kept, and end is one more than the number of the last.
// Incomplete lines come last.
func (t *tail) read(from, n int) (lines []line, first, end int) {
	t.mu.Lock()
	defer t.mu.Unlock()

	all := t.lines
	for _, p := range t.streams {
		if len(p.text) > 0 {
			all = append(all, p.line(len(p.text))) // the next appendLine overwrites it
		}
	}

	end = t.first + len(all)
	if from < 0 {
		from += end
	}
	from = max(0, min(from-t.first, len(all)))
	return slices.Clone(all[from:min(from+n, len(all))]), t.first, end
}

// follow writes the output of a task to a tail until the task ends. If the agent stops and starts again,
// follow starts from the beginning.
func follow(ctx context.Context, connect func() (*client.Client, error), id tasks.ID, to *tail) {
	for {
		err := copyOutput(ctx, connect, id, to)
		_, isOwn := errors.AsType[*api.Error](err)
		switch {
		case ctx.Err() != nil || err == nil:
			return
		case isOwn:
			to.addRemark("can't show the output: " + cmdmsg.Summary(err.Error()))
			return
		}

		to.addRemark("can't reach the agent, retrying: " + cmdmsg.Summary(err.Error()))
		if !wake.Wait(ctx, time.After(askEvery)) {
			return
		}
	}
}

// copyOutput streams a task's output into a tail. It returns nil once the task has ended.
func copyOutput(ctx context.Context, connect func() (*client.Client, error), id tasks.ID, to *tail) error {
	c, err := connect()
	if err != nil {
		return err
	}
	defer c.Close()

	s, err := c.WithView(api.ViewAbridged).FollowRun(ctx, id)
	if err != nil {
		return err
	}
	defer s.Close()

	to.reset()
	written := false
	ended := false
	for {
		e, err := s.Next()
		switch {
		case errors.Is(err, io.EOF) && ended:
			return nil
		case err != nil:
			return err
		}

		switch e.Type {
		case api.StreamAgain:
			beginAttempt(to, &e)
		case api.StreamOutput:
			written = true
			writeOutput(to, &e)
		case api.StreamResult:
			ended = true
			if e.Result != nil {
				writeResult(to, &e, written)
			}
		}
	}
}

// beginAttempt prepares a tail for the output of a new attempt. It keeps the output of a failed
// attempt, which shows why it failed. It discards the output of a lost or moved attempt, which the
// new one would mostly repeat.
func beginAttempt(to *tail, e *api.StreamEvent) {
	if e.Failed {
		to.addRemark("the task restarted, so ignore the output above")
		return
	}

	to.reset()
	to.addRemark("the task moved (for earlier output, use scagent logs -attempt N)")
}

// writeResult writes how a task ended. If the stream had no output of the task, writeResult first writes
// the output that the agent has stored.
func writeResult(to *tail, e *api.StreamEvent, written bool) {
	if !written {
		for _, o := range jobstream.KeptOutput(e) {
			writeOutput(to, &o)
		}
	}

	t := e.Result
	if len(t.Result) > 0 && string(t.Result) != "null" {
		to.write(false, append([]byte("result: "), t.Result...))
	}

	text := "the task finished: " + string(t.State)
	if t.Error != "" {
		text += ", " + cmdmsg.Summary(t.Error)
	}
	to.addRemark(text)
}

func writeOutput(to *tail, e *api.StreamEvent) {
	if e.CutBytes > 0 {
		to.addRemark("… some output was not kept …")
	}
	to.write(e.Stream == "stderr", e.DataBase64)
}
