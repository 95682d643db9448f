package command

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
)

// newMapPrinter returns the printer for the options of map.
func newMapPrinter(o *mapOptions, s *streams) printer {
	switch {
	case o.jsonStream:
		return &jsonPrinter{json.NewEncoder(s.out), true}
	case o.lines:
		return &linePrinter{s: s, tasks: map[int]*partials{}}
	case o.json:
		return newWholePrinter(&jsonPrinter{json.NewEncoder(s.out), false}, o.keep)
	}
	return newWholePrinter(&rawPrinter{s}, o.keep)
}

// barEvery is how often the bar is drawn.
const barEvery = 200 * time.Millisecond

// bar is a line on a terminal that shows the progress of map.
type bar struct {
	w     io.Writer
	begin time.Time
	drawn bool
}

func newBar(e *Env, o *mapOptions) *bar {
	if !o.bar && (o.flags.isSet("bar") || !e.ErrTerminal || o.quiet || e.Getenv("TERM") == "dumb") {
		return nil
	}
	return &bar{w: e.Stderr, begin: time.Now()}
}

// clear removes the bar, so that other output can take its line. A nil bar has none.
func (b *bar) clear() {
	if b != nil && b.drawn {
		io.WriteString(b.w, "\r\x1b[K")
		b.drawn = false
	}
}

func (b *bar) draw(ended, failed, total int, known bool) {
	io.WriteString(b.w, "\r\x1b[K"+barLine(ended, failed, total, known, time.Since(b.begin)))
	b.drawn = true
}

// barWidth is the width of the bar in characters, without the numbers.
const barWidth = 30

// barLine returns the text of the bar. If the total is not known yet, total is the number of tasks so
// far.
func barLine(ended, failed, total int, known bool, since time.Duration) string {
	var b strings.Builder
	if known {
		done := barWidth
		if total > 0 {
			done = barWidth * ended / total
		}
		fmt.Fprintf(&b, "[%s%s] %d/%d", strings.Repeat("#", done), strings.Repeat(".", barWidth-done), ended, total)
	} else {
		fmt.Fprintf(&b, "%d/%d+", ended, total)
	}
	if failed > 0 {
		fmt.Fprintf(&b, ", %d failed", failed)
	}
	if ended > 0 && since > 0 {
		rate := float64(ended) / since.Seconds()
		fmt.Fprintf(&b, ", %.4g/s", rate)
		if known && ended < total {
			left := time.Duration(float64(total-ended) / rate * float64(time.Second))
			fmt.Fprintf(&b, ", %s left", shortDuration(left.Round(time.Second)))
		}
	}
	return b.String()
}

// printLines prints the command line of each task, for -dry-run.
func printLines(e *Env, o *mapOptions, template *taskTemplate) (int, error) {
	log, err := openJoblog(o, template)
	if err != nil {
		return 0, err
	}
	defer log.file.Close()
	defer log.noteSkipped()
	out := newStreams(e)
	for in, readErr := range o.table.inputs {
		if err = readErr; err != nil {
			break
		}
		if skip, _ := log.done.skipOrNumber(&in); skip {
			continue
		}
		if _, err := out.out.WriteString(oneLine(template, &in) + "\n"); err != nil {
			break // flush returns the same error
		}
	}
	return exitOK, cmp.Or(out.flush(), err)
}

// oneLine returns the command of an input's task, without line breaks.
func oneLine(template *taskTemplate, in *mapInput) string {
	line := template.quoted(in, quoteOneLine)
	if strings.Contains(line, "\n") { // of -shell
		return "sh -c " + quoteOneLine(line)
	}
	return line
}

// quoteOneLine returns s as one word for a shell, without line breaks.
func quoteOneLine(s string) string {
	if !strings.Contains(s, "\n") {
		return tasks.QuoteWord(s)
	}
	return "$'" + strings.NewReplacer(`\`, `\\`, "'", `\'`, "\n", `\n`).Replace(s) + "'"
}
