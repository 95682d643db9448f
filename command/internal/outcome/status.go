package outcome

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// reasons gives the exit status and the description for a task that ended without its own exit
// status or a signal. The status defaults to ExitOwn, and the description to the name of the
// tasks.Code.
var reasons = map[tasks.Code]struct {
	status int
	words  string
}{
	tasks.Timeout:       {cmdutil.ExitTimeout, "timeout"},
	tasks.NotExecutable: {cmdutil.ExitNotExecutable, "exit 126"},
	tasks.NotFound:      {cmdutil.ExitNotFound, "exit 127"},
	tasks.Failed:        {status: cmdutil.ExitFailed},
	tasks.Panic:         {status: cmdutil.ExitFailed},
	tasks.Internal:      {words: "internal error"},
	tasks.SetupFailed:   {words: "setup failed"},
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

// ExitStatus returns the exit status of submit for a job with the single task t.
func ExitStatus(t *api.TaskStatus) int {
	switch {
	case Cancelled(t):
		return cmdutil.ExitCancelled
	case t.Reason == tasks.OK && t.State == tasks.StateDone:
		return cmdutil.ExitOK
	case t.Reason == tasks.Exit && t.ExitCode >= 1 && t.ExitCode <= 255:
		return t.ExitCode
	case t.Reason == tasks.Exit:
		return 255 // Windows has larger statuses
	case t.Reason == tasks.Signalled:
		return 128 + SignalNumber(t.Signal)
	}
	return cmp.Or(reasons[t.Reason].status, cmdutil.ExitOwn)
}

func Cancelled(t *api.TaskStatus) bool {
	return t.State == tasks.StateCancelled || t.Reason == tasks.Cancelled
}

// CancelledByAgent reports whether the agent, rather than a user, cancelled t because of one of its
// job's options, such as -halt.
func CancelledByAgent(t *api.TaskStatus) bool {
	return Cancelled(t) && (t.Cause.Is(tasks.CauseHalted) || t.Cause.Is(tasks.CauseNotStarted))
}

// Halted reports whether the agent cancelled t because of -halt.
func Halted(t *api.TaskStatus) bool {
	return Cancelled(t) && t.Cause.Is(tasks.CauseHalted)
}

// WhyCancelled returns the reason if the agent cancelled t because of its job's options. Otherwise
// it returns DroppedFiles(t), which is usually empty.
func WhyCancelled(t *api.TaskStatus) string {
	if CancelledByAgent(t) {
		return printable.Text(t.Error)
	}
	return DroppedFiles(t)
}

// Tally counts the successful, failed and cancelled tasks of a job with several tasks. Bad includes
// Cancelled.
type Tally struct {
	Good, Bad, Cancelled int

	notSetUp  int // the tasks in Bad whose setup failed
	unwritten int // the tasks in Bad that succeeded, but whose files weren't all written
}

func (n *Tally) Add(t *api.TaskStatus) {
	if Halted(t) { // count only the failures that caused the halt
		return
	}

	if ExitStatus(t) != cmdutil.ExitOK {
		n.Bad++
	} else {
		n.Good++
	}
	if Cancelled(t) {
		n.Cancelled++
	}
	if t.Reason == tasks.SetupFailed {
		n.notSetUp++
	}
}

// MapExitStatus returns the exit status of map. A setup that failed on all workers is one error, not one for each input.
func (n *Tally) MapExitStatus() int {
	if n.notSetUp > 0 && n.notSetUp == n.Good+n.Bad {
		return cmdutil.ExitOwn
	}
	return n.ExitStatus()
}

// ExitStatus returns the exit status of submit for a job with several tasks. It is the number of
// failed tasks, capped at ExitSeveralMore, or ExitCancelled if any task was cancelled.
func (n *Tally) ExitStatus() int {
	switch {
	case n.Cancelled > 0:
		return cmdutil.ExitCancelled
	case n.Bad > cmdutil.ExitSeveralMax:
		return cmdutil.ExitSeveralMore
	}
	return n.Bad
}

// FailureText returns a short text about how a failed task ended. It omits a word such as "refused"
// if the task's error explains the failure.
func FailureText(t *api.TaskStatus) string {
	if t.Reason == tasks.Timeout && !Cancelled(t) {
		return cmp.Or(printable.Text(t.Error), "timed out")
	}

	text := TargetText(t)
	for _, kind := range []string{"failed: ", "refused: ", "never reached: "} {
		if explanation, found := strings.CutPrefix(text, kind); found {
			return explanation
		}
	}
	return text
}

// TargetText says how a task failed, in the form used for one of several workers and for output
// that programs read. Unlike FailureText, it keeps the leading words that scripts look for: exit N,
// signal, timeout, refused, never reached, or lost while running.
func TargetText(t *api.TaskStatus) string {
	words := cmp.Or(reasons[t.Reason].words, t.Reason.String())
	switch {
	case Cancelled(t):
		return render.JoinNonEmpty(": ", "cancelled", WhyCancelled(t))
	case t.Cause.Is(tasks.CauseOutOfMemory), t.Cause.Is(tasks.CauseMoved), t.Cause.Is(tasks.CauseNoMount):
		return errorText(t)
	case t.Cause.Is(tasks.CauseUnsuited), t.Cause.Is(tasks.CauseNoEnvironment):
		return errorText(t)
	case t.Reason == tasks.Exit && t.Cause.Is(tasks.CauseOverlay):
		return printable.Text(errorWithoutWarning(t))
	case t.Reason == tasks.Internal && lackedSpace(t):
		return "the worker's disk is full: " + printable.Text(t.Error)
	case t.Reason == tasks.Exit:
		return "exit " + strconv.Itoa(t.ExitCode) + render.If(lackedSpace(t), " (the worker's disk was full)")
	case t.Reason == tasks.Signalled:
		return "signal " + printable.Text(strings.TrimPrefix(t.Signal, "signal "))
	case t.Reason == tasks.Timeout && strings.HasPrefix(t.Error, "timed out"):
		return words + printable.Text(strings.TrimPrefix(t.Error, "timed out"))
	case strings.HasPrefix(t.Error, words):
		return errorText(t)
	}
	return render.JoinNonEmpty(": ", words, errorText(t))
}

// errorText returns a task's error, escaped for printing. When a task has run out of workers to
// try, it puts the list of those workers where it reads better than at the end.
func errorText(t *api.TaskStatus) string {
	cause := t.Cause.OrZero()
	if cause.FailedOn == "" {
		return printable.Text(t.Error)
	}

	failure := printable.Text(cause.PrepareError)
	workers := printable.Text(cause.FailedOn)
	summary := cmdmsg.Summary(failure)
	rest := render.Prefixed("; note: it failed with another error on ", printable.Text(cause.FailedOtherwiseOn)) + failure[len(summary):]

	if how, isOfSetup := strings.CutPrefix(summary, "setup failed"); isOfSetup {
		return "setup failed on " + workers + how + rest
	}
	return summary + " (on " + workers + ")" + rest
}

// errorWithoutWarning returns a task's error without the warning about its setup, which is printed
// only once per job.
func errorWithoutWarning(t *api.TaskStatus) string {
	rest := strings.TrimSuffix(t.Error, t.Cause.OrZero().SetupWarning)
	return strings.TrimSuffix(rest, "; ")
}

func lackedSpace(t *api.TaskStatus) bool {
	return t.Cause.Is(tasks.CauseDiskFull) || t.Cause.Is(tasks.CauseRoomMade)
}

// signalNames are sorted by their numbers on Linux, from 1.
var signalNames = []string{"HUP", "INT", "QUIT", "ILL", "TRAP", "ABRT", "BUS", "FPE", "KILL", "USR1", "SEGV", "USR2", "PIPE",
	"ALRM", "TERM", "STKFLT", "CHLD", "CONT", "STOP", "TSTP", "TTIN", "TTOU", "URG", "XCPU", "XFSZ", "VTALRM", "PROF", "WINCH",
	"IO", "PWR", "SYS"}

// SignalNumber returns the number of a signal. It accepts a name such as SIGTERM, and Go's text for
// a signal without a name, such as "signal 34". For others it returns 127, so that the exit status
// is 255.
func SignalNumber(name string) int {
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

// DroppedFiles returns a message if the agent dropped a cancelled task's files for lack of disk
// space, and "" otherwise.
func DroppedFiles(t *api.TaskStatus) string {
	host := t.Cause.OrZero().FilesDroppedOn
	if host == "" {
		return ""
	}
	return phrase.FilesDroppedText + printable.Text(host)
}
