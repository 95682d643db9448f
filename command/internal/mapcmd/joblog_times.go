package mapcmd

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/command/internal/shellwords"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// fileClockMillis is how far the time of a file may be from the clock, because kernels update it once a tick.
const fileClockMillis = 20

// loggedTimes says when the tasks of a joblog ran, in Unix milliseconds by the clocks of their workers.
type loggedTimes struct {
	id       *identity
	byKey    map[uint64]int64 // starts
	byNumber map[int]int64    // likewise
	periods  []period         // after finish: sorted and disjoint
}

// period is a time during which a task ran.
type period struct{ from, to int64 }

func newLoggedTimes(id *identity) *loggedTimes {
	return &loggedTimes{id: id, byKey: map[uint64]int64{}, byNumber: map[int]int64{}}
}

// add adds a line for which parseJob has returned seq and command.
func (l *loggedTimes) add(line string, seq int, command string) {
	columns := strings.SplitN(line, "\t", commandColumn+1)
	start := parseMillis(columns[startColumn])
	end := start + parseMillis(columns[runtimeColumn])

	l.byKey[l.id.inputKey(shellwords.Split(command))] = start
	l.byNumber[seq] = start
	l.periods = append(l.periods, period{start - fileClockMillis, end + fileClockMillis})
}

// parseMillis converts a column with seconds. Any other text gives 0.
func parseMillis(column string) int64 {
	seconds, _ := strconv.ParseFloat(strings.TrimSpace(column), 64)
	return int64(seconds*1000 + 0.5)
}

// finish is called after the last line.
func (l *loggedTimes) finish() {
	slices.SortFunc(l.periods, func(a, b period) int { return cmp.Compare(a.from, b.from) })

	var merged []period
	for _, p := range l.periods {
		if last := len(merged) - 1; last >= 0 && p.from <= merged[last].to {
			merged[last].to = max(merged[last].to, p.to)
		} else {
			merged = append(merged, p)
		}
	}
	l.periods = merged
}

// startOf returns when the last task of an input has started. The line of another command is found by its number.
func (l *loggedTimes) startOf(in *replacement.Input) (start int64, known bool) {
	start, found := l.byKey[l.id.inputKey(l.id.words(in))]
	if !found {
		start = l.byNumber[in.Seq]
	}
	return start, start > 0
}

// ranAt reports whether any task ran at a time.
func (l *loggedTimes) ranAt(t time.Time) bool {
	at := t.UnixMilli()
	i, _ := slices.BinarySearchFunc(l.periods, at, func(p period, at int64) int { return cmp.Compare(p.to, at) })
	return i < len(l.periods) && l.periods[i].from <= at
}
