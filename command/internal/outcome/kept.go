package outcome

import (
	"cmp"
	"fmt"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// KeptText says whether -keep-failed kept a task's work directory, and for how long. It returns ""
// if that option wasn't used, or if the time has run out.
func KeptText(t *api.TaskStatus, now time.Time) string {
	text, hint := describeKept(t, now)
	return text + render.If(hint != "", " ("+hint+")")
}

// describeKept returns the two parts of KeptText. hint is empty unless the directory was kept.
func describeKept(t *api.TaskStatus, now time.Time) (text, hint string) {
	cause := t.Cause.OrZero()
	worker := printable.Text(cmp.Or(t.Worker, "its worker"))
	if why := cause.NotKept; why != "" {
		return fmt.Sprintf("not kept on %s: %s", worker, printable.Text(api.WhyNotKept(why))), ""
	}

	left := time.Duration(cause.KeptSeconds) * time.Second
	if t.FinishedAt != nil {
		left -= max(0, now.Sub(t.FinishedAt.Time)).Truncate(time.Second)
	}
	if left <= 0 {
		return "", ""
	}

	if left > time.Minute {
		left = left.Round(time.Minute)
	}
	return fmt.Sprintf("kept on %s for up to %s", worker, render.Duration(left)), "inspect it with: scagent exec " + cmp.Or(t.Retry, t.ID).Short()
}

// keptLine returns the same information as KeptText, as a message about the task called name.
func keptLine(name string, t *api.TaskStatus) string {
	text, hint := describeKept(t, time.Now())
	return render.Prefixed("the directory of "+name+" is ", text) + render.Prefixed("; hint: ", hint)
}

// keptExample picks one kept work directory to mention for a group of failed tasks.
type keptExample struct {
	line   string
	isKept bool
}

// add considers t's work directory as the example. It prefers the latest one that was kept, because
// workers remove the oldest first. name describes the task.
func (e *keptExample) add(name string, t *api.TaskStatus) {
	text := keptLine(name, t)
	isKept := t.Cause.OrZero().KeptSeconds > 0
	if text == "" || e.isKept && !isKept {
		return
	}

	e.line = text
	e.isKept = isKept
}
