package follow

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/scagent/scagent/command/internal/render"
)

// Bar is a progress bar on one line of a terminal.
type Bar struct {
	w        io.Writer
	begin    time.Time
	pausedAt time.Time // zero unless the bar is paused
	drawn    bool
}

// StartBar returns a bar that measures the rate of tasks from now on.
func StartBar(w io.Writer) *Bar { return &Bar{w: w, begin: time.Now()} }

// CountFrom sets the time from which the bar measures the rate of tasks.
func (b *Bar) CountFrom(begin time.Time) { b.begin = begin }

// SetPaused pauses or resumes measuring the rate. A paused bar shows neither the rate nor the time
// left.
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

// ShowProgress writes text, and returns a Bar whose Clear method erases it.
func ShowProgress(w io.Writer, text string) *Bar {
	io.WriteString(w, text)
	return &Bar{w: w, drawn: true}
}

// Clear erases the bar, so that other output can use its line. It is safe to call on a nil Bar.
func (b *Bar) Clear() {
	if b != nil && b.drawn {
		io.WriteString(b.w, "\r\x1b[K")
		b.drawn = false
	}
}

// Counts are the numbers of tasks that a Bar displays.
type Counts struct {
	Ended     int
	Failed    int // included in Ended
	Cancelled int // included in Ended, but not in Failed
	Total     int // final if Known is set, otherwise the number so far
	Known     bool
}

// Draw redraws the bar with the given counts, followed by as much of remark as fits in columns. It
// uses a single write, so that the remark doesn't flicker.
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

// withRemark appends remark to the text of a bar. If the line is too long, it drops the [###...]
// part first, and only then truncates the text.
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
