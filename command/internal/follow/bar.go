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
	w        io.Writer
	begin    time.Time
	pausedAt time.Time // zero: the bar is not paused
	drawn    bool
}

// StartBar returns a bar that measures the rate of tasks from now on.
func StartBar(w io.Writer) *Bar { return &Bar{w: w, begin: time.Now()} }

// CountFrom lets the bar measure the rate of tasks from another time on.
func (b *Bar) CountFrom(begin time.Time) { b.begin = begin }

// SetPaused stops or continues the measurement. A paused bar shows neither a rate nor the time left.
func (b *Bar) SetPaused(paused bool) {
	wasPaused := !b.pausedAt.IsZero()
	switch {
	case paused && !wasPaused:
		b.pausedAt = time.Now()
	case wasPaused && !paused:
		b.begin = b.begin.Add(time.Since(b.pausedAt))
		b.pausedAt = time.Time{}
	}
}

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

// Counts are the tasks that a bar shows.
type Counts struct {
	Ended     int
	Failed    int // of Ended
	Cancelled int // of Ended, and not of Failed
	Total     int // the tasks so far, unless Known
	Known     bool
}

// Draw replaces the line by the counts of tasks. A remark follows as far as a line of the terminal has room for it.
// Both go out in one write, so that the remark does not flicker.
func (b *Bar) Draw(n Counts, remark string, columns int) {
	var measured time.Duration
	if b.pausedAt.IsZero() {
		measured = time.Since(b.begin)
	}

	line := barLine(n, measured)
	if remark != "" {
		line = withRemark(line, remark, columns)
	}

	io.WriteString(b.w, "\r\x1b[K"+line)
	b.drawn = true
}

// withRemark adds a remark to the text of a bar. If the line is too long, the drawing goes before any words.
func withRemark(bar, remark string, columns int) string {
	line := bar + "; " + remark
	if isTooLong := WithinLine(line, columns) != line; isTooLong && strings.HasPrefix(line, "[") {
		_, line, _ = strings.Cut(line, "] ")
	}
	return WithinLine(line, columns)
}

// barWidth is the width of the bar in characters, without the numbers.
const barWidth = 30

// barLine returns the text of the bar.
func barLine(n Counts, since time.Duration) string {
	var b strings.Builder
	if n.Known {
		done := barWidth
		if n.Total > 0 {
			done = barWidth * n.Ended / n.Total
		}
		fmt.Fprintf(&b, "[%s%s] %d/%d", strings.Repeat("#", done), strings.Repeat(".", barWidth-done), n.Ended, n.Total)
	} else {
		fmt.Fprintf(&b, "%d/%d+", n.Ended, n.Total)
	}

	if n.Failed > 0 {
		fmt.Fprintf(&b, ", %d failed", n.Failed)
	}
	if n.Cancelled > 0 {
		fmt.Fprintf(&b, ", %d cancelled", n.Cancelled)
	}
	if n.Ended > 0 && since > 0 {
		rate := float64(n.Ended) / since.Seconds()
		fmt.Fprintf(&b, ", %.4g/s", rate)
		if n.Known && n.Ended < n.Total {
			left := time.Duration(float64(n.Total-n.Ended) / rate * float64(time.Second))
			fmt.Fprintf(&b, ", %s left", render.Duration(left.Round(time.Second)))
		}
	}
	return b.String()
}
