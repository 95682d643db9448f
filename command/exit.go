package command

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// Exit statuses of submit, besides the task's own and 128+n for signal n.
const (
	exitSeveralMax    = 100 // several targets: the largest number of failed tasks that is reported
	exitSeveralMore   = 101 // more than that
	exitTimeout       = 124
	exitOwn           = 125 // an error of scagent itself
	exitNotExecutable = 126
	exitNotFound      = 127
	exitCancelled     = 130
	exitPipe          = 141 // standard output is closed, as a shell reports SIGPIPE
)

// reasons has the exit status and the text for a task that ended neither with a status of its own nor by a
// signal. The default status is exitOwn, and the default text that of tasks.Code.
var reasons = map[tasks.Code]struct {
	status int
	words  string
}{
	tasks.Timeout:       {exitTimeout, "timeout"},
	tasks.NotExecutable: {exitNotExecutable, "exit 126"},
	tasks.NotFound:      {exitNotFound, "exit 127"},
	tasks.Failed:        {status: exitFailed},
	tasks.Panic:         {status: exitFailed},
	tasks.NeverReached:  {words: "never reached"},
	tasks.NoMatch:       {words: "never reached"},
	tasks.Refused:       {words: "refused"},
	tasks.NoFunction:    {words: "refused"},
	tasks.BadInput:      {words: "refused"},
	tasks.Busy:          {words: "refused"},
	tasks.Draining:      {words: "refused"},
	tasks.Lost:          {words: "lost while running"},
	tasks.Poison:        {words: "lost while running"},
}

// exitStatus returns the exit status of submit for one target.
func exitStatus(t *api.TaskStatus) int {
	switch {
	case cancelled(t):
		return exitCancelled
	case t.Reason == tasks.OK && t.State == tasks.StateDone:
		return exitOK
	case t.Reason == tasks.Exit && t.ExitCode >= 1 && t.ExitCode <= 255:
		return t.ExitCode
	case t.Reason == tasks.Exit:
		return 255 // Windows has larger statuses
	case t.Reason == tasks.Signalled:
		return 128 + signalNumber(t.Signal)
	}
	return cmp.Or(reasons[t.Reason].status, exitOwn)
}

func cancelled(t *api.TaskStatus) bool {
	return t.State == tasks.StateCancelled || t.Reason == tasks.Cancelled
}

// whyCancelled returns the reason if the agent has cancelled a task by the options of its run. It also says if the
// files of a cancelled task were dropped.
func whyCancelled(t *api.TaskStatus) string {
	if cancelled(t) && (strings.HasPrefix(t.Error, tasks.HaltedPrefix) || strings.HasPrefix(t.Error, tasks.NotStartedPrefix)) {
		return clean(t.Error)
	}
	return droppedFiles(t)
}

// tally counts the failed tasks of a run with several targets.
type tally struct{ good, bad, cancelled int }

func (n *tally) add(t *api.TaskStatus) {
	if cancelled(t) && strings.HasPrefix(t.Error, tasks.HaltedPrefix) { // the failures that halted the run count
		return
	}
	if exitStatus(t) != exitOK {
		n.bad++
	} else {
		n.good++
	}
	if cancelled(t) {
		n.cancelled++
	}
}

// exitStatus returns the exit status of submit for several targets.
func (n *tally) exitStatus() int {
	switch {
	case n.cancelled > 0:
		return exitCancelled
	case n.bad > exitSeveralMax:
		return exitSeveralMore
	}
	return n.bad
}

// failureText returns a short text about how a failed task ended.
func failureText(t *api.TaskStatus) string {
	words := cmp.Or(reasons[t.Reason].words, t.Reason.String())
	switch {
	case cancelled(t):
		return joinNonEmpty(": ", "cancelled", whyCancelled(t))
	case strings.HasPrefix(t.Error, tasks.OutOfMemoryText):
		return clean(t.Error)
	case t.Reason == tasks.Exit:
		return "exit " + strconv.Itoa(t.ExitCode)
	case t.Reason == tasks.Signalled:
		return "signal " + clean(t.Signal)
	case strings.HasPrefix(t.Error, words):
		return clean(t.Error)
	}
	return joinNonEmpty(": ", words, clean(t.Error))
}

// signalNames are sorted by their numbers on Linux, from 1.
var signalNames = []string{"HUP", "INT", "QUIT", "ILL", "TRAP", "ABRT", "BUS", "FPE", "KILL", "USR1", "SEGV", "USR2", "PIPE",
	"ALRM", "TERM", "STKFLT", "CHLD", "CONT", "STOP", "TSTP", "TTIN", "TTOU", "URG", "XCPU", "XFSZ", "VTALRM", "PROF", "WINCH",
	"IO", "PWR", "SYS"}

// signalNumber returns the number of a signal. It accepts a name such as SIGTERM, and Go's text for
// a signal without a name, such as "signal 34". For others it returns 127, so that the exit status
// is 255.
func signalNumber(name string) int {
	name = cmp.Or(map[string]string{"SIGIOT": "SIGABRT", "SIGPOLL": "SIGIO"}[name], name)
	if short, ok := strings.CutPrefix(name, "SIG"); ok {
		if i := slices.Index(signalNames, short); i >= 0 {
			return i + 1
		}
	}
	if digits, ok := strings.CutPrefix(name, "signal "); ok {
		if n, err := strconv.Atoi(digits); err == nil && n > 0 && n < 127 {
			return n
		}
	}
	return 127
}

// endings collects the ends of the tasks of a target, for the last messages and the exit status.
type endings struct {
	several bool // the target can be several workers
	tally   tally
	last    *api.TaskStatus // the task that ended last; nil before the first
	label   string          // of last
	lines   []failure       // failed tasks; the name is the last message about the task
	causes  *summary        // instead of lines, for a run of map, which can have thousands of failures
}

// add adds the result of a task. Lines are printed in the order of index. err is an error that
// occurred while the files of the task were written.
func (n *endings) add(index int, label string, t *api.TaskStatus, err error) {
	n.last, n.label = t, label
	n.tally.add(t)
	switch {
	case exitStatus(t) != exitOK && n.causes != nil:
		n.causes.add(failedTask(t), t.Worker, causeAndLine(t))
	case exitStatus(t) != exitOK:
		n.lines = append(n.lines, failure{index, label + ": " + failureText(t)})
	case err != nil:
		n.tally.bad++
		n.lines = append(n.lines, failure{index, label + ": " + clean(err.Error())})
	}
}

// report prints the failed tasks and the reasons. For one target it prints only what the exit status
// does not show.
func (n *endings) report(quiet bool, say func(format string, a ...any)) {
	switch {
	case !n.several:
		if n.last != nil && needsMessage(n.last, quiet) {
			say("%s: %s", n.label, failureText(n.last))
		}
	case !quiet:
		slices.SortStableFunc(n.lines, func(a, b failure) int { return a.seq - b.seq })
		for _, l := range n.lines {
			say("%s", l.name)
		}
		if n.causes != nil {
			for _, l := range n.causes.lines() {
				say("%s", l)
			}
		}
	}
}

// needsMessage reports whether the exit status needs an explanation.
func needsMessage(t *api.TaskStatus, quiet bool) bool {
	status := exitStatus(t)
	return (t.Reason != tasks.Exit || strings.HasPrefix(t.Error, tasks.OutOfMemoryText)) && status != exitOK && (!quiet || status == exitOwn)
}

// exitStatus returns the exit status of submit for the target.
func (n *endings) exitStatus() int {
	if n.several || n.last == nil {
		return n.tally.exitStatus()
	}
	return exitStatus(n.last)
}
