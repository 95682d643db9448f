package top

import (
	_ "embed"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/clipperhouse/displaywidth"
	"github.com/gdamore/tcell/v3"
	"github.com/gdamore/tcell/v3/color"

	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// The smallest terminal in which the view can be drawn.
const (
	leastWidth  = 40
	leastHeight = 12
)

// detailRows is the height of the description of the selected row, just above the last line.
const detailRows = 2

//go:embed help.txt
var helpText string

// draw draws the view as of now.
func (m *model) draw(screen tcell.Screen, now time.Time) {
	screen.Clear()
	screen.HideCursor()
	width, height := screen.Size()
	g := &canvas{screen, width, height}

	if width < leastWidth || height < leastHeight {
		g.put(0, 0, width, fmt.Sprintf("%dx%d is too small", width, height), stylePlain)
		g.put(0, 1, width, fmt.Sprintf("needs %dx%d", leastWidth, leastHeight), stylePlain)
		g.put(0, 2, width, "q: quit", stylePlain)
		return
	}

	m.drawHead(g, now)
	switch {
	case m.help:
		for i, line := range strings.Split(helpText, "\n") {
			if i < height-2 {
				g.put(0, i+1, width, line, stylePlain)
			}
		}
	case m.pool.open:
		m.pool.draw(g, now)
	case m.output != nil:
		m.output.draw(g, now, m.task(), 1, height-3)
	default:
		m.drawPanes(g, now)
	}

	m.drawFoot(g, now)
}

// drawHead writes the agent's name and how busy the pool is or, if the agent does not answer, why.
func (m *model) drawHead(g *canvas, now time.Time) {
	clock := now.Format("15:04:05")
	x := g.put(0, 0, g.width, "scagent", styleStrong)
	g.put(g.width-len(clock), 0, len(clock), clock, styleFaint)

	text := "connecting to the agent…"
	style := styleFaint
	switch {
	case m.unreachable != "":
		text = fmt.Sprintf("no response from the agent for %s, retrying: %s", durationText(now.Sub(m.unreachableSince)), m.unreachable)
		style = styleBad
	case m.info.ID != "":
		busy, all, without := m.slots()
		text = fmt.Sprintf("%s in %s: %d/%d slots busy", m.info.Name, m.info.Cluster, busy, all)
		style = stylePlain
		if busy > 0 && m.showsPanes() {
			text += " (o: by owner)"
		}
		if without > 0 {
			text += fmt.Sprintf(", %d %s no work", without, phrase.Plural(without, "worker gets", "workers get"))
		}
	}

	g.put(x+1, 0, g.width-x-len(clock)-2, text, style)
}

// drawPanes draws the keepers, the tasks of the host, the three panes, and below them a description of the selected row.
func (m *model) drawPanes(g *canvas, now time.Time) {
	y := 1
	if m.kept && len(m.keepers.Keepers) > 0 {
		text := m.keepers.Summary()
		style := styleFaint
		if m.keepers.Problem != "" {
			style = styleBad
		}
		y += min(len(wrap(text, g.width)), g.height-leastHeight)
		g.paragraph(1, y-1, text, style)
	}

	y += m.drawHere(g, now, y)

	for p, height := range m.shareRows(g.height - 1 - y - detailRows - int(numPanes)) {
		m.drawPane(g, now, pane(p), y, height)
		y += 1 + height
	}

	if r := m.lists[m.focus].current(); r != nil {
		g.paragraph(g.height-1-detailRows, detailRows, r.detail(now), stylePlain)
	}
}

// shareRows divides the screen's rows among the panes. Each pane first gets a few. The focused pane
// then gets as many as it needs, followed by the others, and any rows left over go to the tasks
// pane.
func (m *model) shareRows(rows int) (heights [numPanes]int) {
	give := func(p pane, upTo int) {
		need := max(1, len(m.lists[p].rows)) // an empty pane has a line that says why
		n := max(0, min(upTo-heights[p], need-heights[p], rows))
		heights[p] += n
		rows -= n
	}

	for p := range numPanes {
		give(p, max(1, rows/int(numPanes)*2/3))
	}
	for _, p := range []pane{m.focus, paneTasks, paneRuns, paneMembers} {
		give(p, rows+heights[p])
	}

	heights[paneTasks] += rows
	return heights
}

// drawFoot draws the last line: a question, a prompt, a filter, a notice, or the keys.
func (m *model) drawFoot(g *canvas, now time.Time) {
	y := g.height - 1
	switch {
	case m.ask != nil:
		for i := 1; i <= detailRows; i++ {
			g.fill(y-i, stylePlain)
		}
		g.paragraph(y-detailRows, detailRows, m.ask.text, styleWarn)
		g.put(0, y, g.width, "enter: yes  esc: no", styleStrong)
	case m.prompt != nil:
		x := g.put(0, y, g.width, m.prompt.label+m.prompt.typed, styleStrong)
		g.ShowCursor(x, y)
		g.put(x+2, y, g.width, "enter: apply  esc: back", styleFaint)
	case m.typing:
		x := g.put(0, y, g.width-30, "/"+m.focusedList().filter, styleStrong)
		g.ShowCursor(x, y)
		g.put(x+2, y, g.width, "enter: apply  esc: clear", styleFaint)
	case m.notice != "" && now.Sub(m.noticeAt) < noticeFor:
		g.put(0, y, g.width, cmdmsg.Summary(m.notice), styleStrong)
	default:
		g.put(0, y, g.width, m.keyLine(g.width), styleFaint)
	}
}

// keyLine lists the keys that apply right now, the most useful first. It includes as many as fit
// into width, and always the keys for help and quit.
func (m *model) keyLine(width int) string {
	keys := []string{"enter: tasks", "c: cancel", "tab: next pane", "arrows: select", "/: filter"}
	switch {
	case m.help:
		keys = []string{"any key: back"}
	case m.pool.open:
		keys = m.pool.keys()
	case m.output != nil:
		keys = []string{"esc: back", "arrows: scroll", "end: follow", "c: cancel"}
	case m.focus == paneMembers:
		keys = []string{"arrows: select", "tab: next pane", "/: filter"}
	case m.focus == paneTasks:
		keys = []string{"enter: output", "c: cancel", "tab: next pane", "left, right: by state", "/: filter"}
	}

	const last = "?: help  q: quit"
	text := ""
	for _, k := range keys {
		if len(text)+len(k)+2+len(last) > width {
			break
		}
		text += k + "  "
	}
	return text + last
}

// The styles of text. The colours are from the palette of the terminal, which fits its background.
var (
	stylePlain  = tcell.StyleDefault
	styleStrong = stylePlain.Bold(true)
	styleFaint  = stylePlain.Dim(true)
	styleGood   = stylePlain.Foreground(color.Green)
	styleWarn   = stylePlain.Foreground(color.Olive)
	styleBad    = stylePlain.Foreground(color.Maroon).Bold(true)
	styleTitle  = stylePlain.Underline(true).Dim(true) // the title of a pane
	styleFocus  = stylePlain.Reverse(true)             // title of the pane with the focus
)

// canvas is the screen while it is drawn.
type canvas struct {
	tcell.Screen
	width, height int
}

// maxMarks is how many combining marks a character keeps.
const maxMarks = 2

// put writes text into at most width columns of row y from column x on, and returns
// the column after it. A text that is too long ends with "…". Characters that could
// move the cursor, change colours or reorder text appear as escapes.
func (g *canvas) put(x, y, width int, text string, style tcell.Style) int {
	if g.Colors() == 0 { // as with NO_COLOR; tcell would reverse dark text
		style = style.Foreground(color.Default)
	}

	end := min(x+width, g.width)
	if x < 0 || x >= end {
		return x
	}

	characters := displaywidth.StringGraphemes(displaywidth.TruncateString(visible(text), end-x, "…"))
	for x < end && characters.Next() {
		marked := []rune(characters.Value())
		g.Put(x, y, string(marked[:min(len(marked), 1+maxMarks)]), style)
		x += characters.Width()
	}
	return x
}

// paragraph writes text into at most the given number of rows from row y on. Lines end
// between words, unless a word is longer than a line.
func (g *canvas) paragraph(y, rows int, text string, style tcell.Style) {
	text = visible(strings.Join(strings.Fields(text), " "))
	for ; rows > 1 && textWidth(text) > g.width; y, rows = y+1, rows-1 {
		line := wrap(text, g.width)[0]
		if end := strings.LastIndexByte(text[:len(line)+1], ' '); end > 0 {
			line = text[:end]
		}
		g.put(0, y, g.width, line, style)
		text = strings.TrimPrefix(text[len(line):], " ")
	}
	g.put(0, y, g.width, text, style)
}

// fill clears row y, and gives it a style.
func (g *canvas) fill(y int, style tcell.Style) { g.FillArea(0, y, g.width, 1, ' ', style) }

// visible returns text with escapes in place of characters that are not printable. It omits variation
// selectors, since terminals disagree on their effect.
func visible(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Variation_Selector, r) {
			return -1
		}
		return r
	}, printable.Text(text))
}

// textWidth is how many columns canvas.put needs for text.
func textWidth(text string) int { return displaywidth.String(visible(text)) }

// wrap breaks text into lines of at most width columns.
func wrap(text string, width int) (lines []string) {
	text = visible(text)
	for {
		line := displaywidth.TruncateString(text, width, "")
		lines = append(lines, line)
		text = text[len(line):]
		if text == "" || line == "" {
			return lines
		}
	}
}

// sentences joins the non-empty texts with ". ".
func sentences(texts ...string) string {
	all := ""
	for _, s := range texts {
		if all != "" && s != "" {
			all = strings.TrimSuffix(all, ".") + ". "
		}
		all += s
	}
	return all
}

// capitalized returns s with a capital first letter, if that is an ASCII one.
func capitalized(s string) string {
	if s != "" && s[0] >= 'a' && s[0] <= 'z' {
		return string(s[0]-'a'+'A') + s[1:]
	}
	return s
}

// Open returns a screen for this process's terminal. Call the screen's Fini method to restore the
// terminal.
func Open() (tcell.Screen, error) {
	// Don't send queries to the terminal, because a late answer would show up as input to the
	// shell.
	options := []tcell.TerminfoScreenOption{tcell.OptNegotiation(false), tcell.OptSanitizeContent(true)}
	s, err := tcell.NewTerminfoScreen(options...)
	if err == nil {
		err = s.Init()
	}

	if err != nil { // without a controlling terminal, as in some containers
		tty, ioErr := tcell.NewStdIoTty()
		if ioErr != nil {
			return nil, fmt.Errorf("can't open the terminal: %w", err)
		}
		if s, ioErr = tcell.NewTerminfoScreenFromTty(tty, options...); ioErr == nil {
			ioErr = s.Init()
		}
		if ioErr != nil {
			return nil, fmt.Errorf("can't open the terminal: %w", errors.Join(err, ioErr))
		}
	}
	return s, nil
}
