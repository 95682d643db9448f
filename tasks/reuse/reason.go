package reuse

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Reason says why a task ran instead of reusing a result. It is the value of tasks.Cause.NotReused.
type Reason string

// The submitting command finds these reasons by comparing a task with the last time it ran.
const (
	New        Reason = "new"
	Input      Reason = "input"
	Mode       Reason = "mode"
	ModeOrLink Reason = "mode_or_link" // inside a directory
	Command    Reason = "command"
	Variables  Reason = "env"
	Outputs    Reason = "out"
	Setup      Reason = "setup"
	Image      Reason = "image"
	Commit     Reason = "commit"
	Need       Reason = "need"
	Target     Reason = "target"
	Missing    Reason = "missing" // none of these has changed
)

// Only the master knows these reasons.
const (
	Renewed     Reason = "renew"
	NoRoom      Reason = "no_room"
	RemovedHost Reason = "removed_host"
	Tags        Reason = "tags"
)

// reasonTexts gives the singular and plural wording of each reason, to follow a count.
var reasonTexts = map[Reason][2]string{
	New:         {"is new", "are new"},
	Input:       {"input changed", "inputs changed"},
	Mode:        {"mode changed", "modes changed"},
	ModeOrLink:  {"mode or link changed", "modes or links changed"},
	Command:     has("a changed command"),
	Variables:   has("a changed -env"),
	Outputs:     has("a changed -out"),
	Setup:       has("a changed -setup"),
	Image:       has("a changed image"),
	Commit:      has("a changed commit"),
	Need:        has("a changed -need or -slots"),
	Target:      has("a changed choice of workers"),
	Missing:     {"had no stored result", "had no stored result"},
	Renewed:     {"is renewed", "are renewed"},
	NoRoom:      {"result didn't fit within -retain-bytes", "results didn't fit within -retain-bytes"},
	RemovedHost: {"result came from a removed host", "results came from a removed host"},
	Tags:        has("changed tags on the commit"),
}

func has(what string) [2]string { return [2]string{"has " + what, "have " + what} }

// SetReason notes why the submitter expects t to run.
func SetReason(t *tasks.Task, r Reason) { t.Notes = t.Notes.With(taskmeta.NotReused, string(r)) }

// ReasonOf returns the reason that SetReason recorded in t, or "" if there is none or this release
// doesn't know it.
func ReasonOf(t *tasks.Task) Reason { return Reason(t.Notes[taskmeta.NotReused]).ifKnown() }

func (r Reason) ifKnown() Reason {
	if _, isKnown := reasonTexts[r]; !isKnown {
		return ""
	}
	return r
}

// Tally counts the tasks that were reused, and those that ran.
type Tally struct {
	Reused, Ran int
	reasons     map[Reason]int
}

// AddRun counts a task that ran. The reason may be empty.
func (t *Tally) AddRun(r Reason) {
	if t.reasons == nil {
		t.reasons = map[Reason]int{}
	}

	t.Ran++
	if r.ifKnown() != "" {
		t.reasons[r]++
	}
}

// HasReasons reports whether a reason is known for any of the tasks that ran.
func (t *Tally) HasReasons() bool { return len(t.reasons) > 0 }

// String returns a line such as "197 reused, 3 ran: 2 inputs changed, 1 is new".
func (t *Tally) String() string { return t.line("%d reused, %d ran") }

// Forecast returns the summary for a dry run, such as "197 reused, 3 would run".
func (t *Tally) Forecast() string { return t.line("%d reused, %d would run") }

func (t *Tally) line(format string) string {
	line := fmt.Sprintf(format, t.Reused, t.Ran)
	mostFirst := func(a, b Reason) int { return cmp.Or(t.reasons[b]-t.reasons[a], cmp.Compare(a, b)) }

	separator := ": "
	for _, r := range slices.SortedFunc(maps.Keys(t.reasons), mostFirst) {
		n := t.reasons[r]
		line += fmt.Sprintf("%s%d %s", separator, n, phrase.Plural(n, reasonTexts[r][0], reasonTexts[r][1]))
		separator = ", "
	}
	return line
}
