package outcome

import (
	"cmp"
	"fmt"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// KeptText says what -keep-failed has done with the directory of a task. It is "" without that option, and after its time.
func KeptText(t *api.TaskStatus, now time.Time) string {
	cause := t.Cause.OrZero()
	worker := printable.Text(cmp.Or(t.Worker, "its worker"))
	if why := cause.NotKept; why != "" {
		return fmt.Sprintf("not kept on %s: %s", worker, printable.Text(schema.WhyNotKept(why)))
	}

	left := time.Duration(cause.KeptSeconds) * time.Second
	if t.FinishedAt != nil {
		left -= max(0, now.Sub(t.FinishedAt.Time)).Truncate(time.Second)
	}
	if left <= 0 {
		return ""
	}

	if left > time.Minute {
		left = left.Round(time.Minute)
	}
	return fmt.Sprintf("kept on %s for up to %s; to enter it: scagent exec %s", worker, render.Duration(left), cmp.Or(t.Retry, t.ID).Short())
}

// keptLine is KeptText as a sentence.
func keptLine(t *api.TaskStatus) string {
	return render.Prefixed("the directory is ", KeptText(t, time.Now()))
}

// keptExample has the line about one directory among those of several failures.
type keptExample struct {
	line   string
	isKept bool
}

// add prefers the latest kept directory, because workers remove the oldest first. name describes the task.
func (e *keptExample) add(name string, t *api.TaskStatus) {
	text := KeptText(t, time.Now())
	isKept := t.Cause.OrZero().KeptSeconds > 0
	if text == "" || e.isKept && !isKept {
		return
	}

	e.line = fmt.Sprintf("the directory of %s is %s", name, text)
	e.isKept = isKept
}
