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

// fileClockMillis is how far a file's modification time may differ from the clock, because kernels
// update file times only once per tick.
const fileClockMillis = 20

// loggedTimes says when the tasks of a joblog ran, in Unix milliseconds by the clocks of their workers.
type loggedTimes struct {
	id       *identity
	byKey    map[uint64]int64 // start times, by identity.inputKey
	byNumber map[int]int64    // start times, by input number
	periods  []period         // after finish: sorted and disjoint
}

// period is a time during which a task ran.
type period struct{ from, to int64 }

func newLoggedTimes(id *identity) *loggedTimes {
	return &loggedTimes{id: id, byKey: map[uint64]int64{}, byNumber: map[int]int64{}}
}

// add records the times in a joblog row. seq and command are what parseJob returned for it.
func (l *loggedTimes) add(line string, seq int, command string) {
	columns := strings.SplitN(line, "\t", commandColumn+1)
	start := parseMillis(columns[startColumn])
	end := start + parseMillis(columns[runtimeColumn])

	l.byKey[l.id.inputKey(shellwords.Split(command), seq)] = start
	l.byNumber[seq] = start
	l.periods = append(l.periods, period{start - fileClockMillis, end + fileClockMillis})
}

// parseMillis converts a joblog column from seconds to milliseconds. It returns 0 if the column
// isn't a number.
func parseMillis(column string) int64 {
	seconds, _ := strconv.ParseFloat(strings.TrimSpace(column), 64)
	return int64(seconds*1000 + 0.5)
}

// finish sorts and merges the periods. Call it after the last add.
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

// startOf returns when the latest task for an input started. If the input was logged with a
// different command, it is looked up by its number.
func (l *loggedTimes) startOf(in *replacement.Input) (start int64, known bool) {
	start, found := l.byKey[l.id.inputKey(l.id.words(in), in.Seq)]
	if !found {
		start = l.byNumber[in.Seq]
	}
	return start, start > 0
}

// ranAt reports whether any logged task was running at t.
func (l *loggedTimes) ranAt(t time.Time) bool {
	at := t.UnixMilli()
	i, _ := slices.BinarySearchFunc(l.periods, at, func(p period, at int64) int { return cmp.Compare(p.to, at) })
	return i < len(l.periods) && l.periods[i].from <= at
}
