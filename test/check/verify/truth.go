package verify

import (
	"bufio"
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
)

// readTruth reads a file to which tasks append lines of the form
// TASK ATTEMPT PID start|end UNIXNANOSECONDS, perhaps with further fields.
func (c *checker) readTruth(s Source) error {
	f, err := s.Open()
	if err != nil {
		return err
	}
	defer f.Close()
	r := bufio.NewReader(f)
	for line := 1; ; line++ {
		text, err := r.ReadSlice('\n')
		if len(text) > 0 && !c.truthLine(text) {
			if err != nil && len(text) < r.Size() { // its writer was killed
				c.report.Torn++
				return nil
			}
			return fmt.Errorf("%w: line %d is %.80q; want TASK ATTEMPT PID start|end UNIXNANOSECONDS", ErrBadTruth, line, text)
		}
		if err != nil {
			return nil
		}
	}
}

// truthLine records a line of the truth, and reports whether it is valid.
func (c *checker) truthLine(line []byte) bool {
	f := bytes.Fields(line)
	if len(f) < 5 || line[len(line)-1] != '\n' {
		return false
	}
	id, err := tasks.ParseID(string(f[0]))
	attempt, err2 := strconv.ParseUint(string(f[1]), 10, 32)
	pid, err3 := strconv.ParseInt(string(f[2]), 10, 64)
	at, err4 := strconv.ParseInt(string(f[4]), 10, 64)
	if err != nil || err2 != nil || err3 != nil || err4 != nil || at <= 0 {
		return false
	}
	n := uint32(attempt)
	t := c.task(id)
	switch string(f[3]) {
	case "start":
		c.report.Runs++
		t.runs = append(t.runs, run{n, pid, at, 0})
	case "end":
		for i := range slices.Backward(t.runs) {
			if r := &t.runs[i]; r.n == n && r.pid == pid && r.end == 0 {
				r.end = at
				return true
			}
		}
		t.runs = append(t.runs, run{n, pid, 0, at})
	default:
		return false
	}
	return true
}

// begun returns how often the task was started according to the truth.
func (t *task) begun() (n int) {
	for _, r := range t.runs {
		if r.start > 0 {
			n++
		}
	}
	return n
}

// judgeRuns: I7, I8, I10 and I15 by the truth.
func (c *checker) judgeRuns(t *task) {
	f := t.end
	var at []point
	if f != nil {
		at = []point{f.at}
	}
	if begun := t.begun(); t.atMostOnce && begun > 1+t.retries() {
		c.fail(7, t, 0, at, "it runs at most once and the truth has %d starts: %s", begun, describe(t.runs...))
	}
	// Programs write the truth, Go functions do not.
	program := t.kind == tasks.Command || t.kind == tasks.File || t.kind == tasks.Git
	if program && f != nil && f.state == tasks.StateDone && !slices.ContainsFunc(t.runs, run.complete) {
		c.fail(8, t, 0, at, "it is done and the truth has no complete run: %s", describe(t.runs...))
	}
	c.judgeOverlap(t)
	if t.told.is() && f != nil && f.state == tasks.StateCancelled {
		nodes := []*node{t.owner}
		for i := range t.attempts {
			nodes = append(nodes, t.attempts[i].worker)
		}
		until := c.patience(t.told.wall, nodes...)
		for _, r := range t.runs {
			if r.last() > until {
				c.fail(15, t, r.n, []point{t.told, f.at}, "it was reported as cancelled and, by the truth, ran %v too long", span(until, r.last()))
			}
		}
	}
}

func (r run) complete() bool { return r.start > 0 && r.end > 0 }

// last returns the time of the last line of a run.
func (r run) last() int64 { return max(r.start, r.end) }

// describe returns a text for the first four runs.
func describe(runs ...run) string {
	if len(runs) == 0 {
		return "no runs"
	}
	var texts []string
	for _, r := range runs[:min(len(runs), 4)] {
		texts = append(texts, fmt.Sprintf("attempt %d pid %d %d-%d", r.n, r.pid, r.start, r.end))
	}
	return strings.Join(texts, "; ")
}

// span returns the duration between two times in Unix nanoseconds.
func span(from, to int64) time.Duration { return time.Duration(to - from).Round(time.Millisecond) }
