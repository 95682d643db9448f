package follow

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/scagent/scagent/command/internal/render"
)

// Bar is a line on a terminal that shows progress.
type Bar struct {
	w     io.Writer
	begin time.Time
	drawn bool
	line  string // the last one that Draw or Append has written
}

// StartBar returns a bar that measures the rate of tasks from now on.
func StartBar(w io.Writer) *Bar { return &Bar{w: w, begin: time.Now()} }

// ShowProgress writes text, and returns the bar that clears it.
func ShowProgress(w io.Writer, text string) *Bar {
	io.WriteString(w, text)
	return &Bar{w: w, drawn: true}
}

// Clear removes the bar, so that other output can take its line. A nil bar has none.
func (b *Bar) Clear() {
	if b != nil && b.drawn {
		io.WriteString(b.w, "\r\x1b[K")
		b.drawn = false
	}
}

// Draw replaces the line by the counts of tasks. known reports whether total is final.
func (b *Bar) Draw(ended, failed, total int, known bool) {
	b.replace(barLine(ended, failed, total, known, time.Since(b.begin)))
}

func (b *Bar) replace(line string) {
	io.WriteString(b.w, "\r\x1b[K"+line)
	b.line = line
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
			fmt.Fprintf(&b, ", %s left", render.Duration(left.Round(time.Second)))
		}
	}
	return b.String()
}
