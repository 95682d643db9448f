package top

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// maxDigits is the most digits that a numberPrompt accepts, so that the number fits in 32 bits.
const maxDigits = 9

// numberPrompt asks the user for a job's new priority or -j limit.
type numberPrompt struct {
	label   string
	typed   string
	run     tasks.ID
	what    string // how messages refer to the job
	isLimit bool
}

// ChangeText describes the outcome of a change. job is the answer of the agent.
func ChangeText(c tasks.Change, job *api.RunSummary) string {
	var parts []string
	switch {
	case job.Held:
		parts = append(parts, "held")
	case c.Hold != nil && !*c.Hold:
		parts = append(parts, "released")
	}

	switch {
	case c.Detach && job.FinishedAt != nil:
		parts = append(parts, "already finished")
	case c.Detach:
		parts = append(parts, "detached")
	}
	if c.Priority != nil {
		parts = append(parts, fmt.Sprint("priority ", *c.Priority))
	}
	if c.Limit != (tasks.Limit{}) {
		parts = append(parts, "limit "+c.Limit.String())
	}

	allowed := math.MaxInt
	switch {
	case c.AtOnce == nil:
	case *c.AtOnce == 0:
		parts = append(parts, "no limit on tasks at once")
	default:
		allowed = *c.AtOnce
		parts = append(parts, fmt.Sprintf("at most %d at once", allowed))
	}

	text := render.JoinNonEmpty(", ", parts...)
	if job.Held && job.Running > 0 || job.Running > allowed {
		text += fmt.Sprintf(" (%d running %s)", job.Running, phrase.Plural(job.Running, "task continues", "tasks continue"))
	}
	return text
}

// settings describes whether the job is held, and its priority and -j limit. It omits default
// values.
func (r *run) settings() string {
	return render.JoinNonEmpty(", ",
		render.If(r.Held, "held"),
		render.If(r.Priority != 0, fmt.Sprint("priority ", r.Priority)),
		render.If(r.AtOnce > 0, fmt.Sprintf("at most %d at once", r.AtOnce)))
}

// pressChange handles a key that changes the selected run: h, p or j.
func (m *model) pressChange(k string) {
	r := m.run()
	if r == nil || m.output != nil || m.focus == paneMembers {
		m.notice = k + " changes a job: select one with tab and the arrow keys"
		return
	}

	what := "job " + r.ShownID().Short()
	switch {
	case r.FinishedAt != nil:
		m.notice = "nothing to change: " + what + " has finished"
	case k == "h":
		hold := !r.Held
		m.wishChange(r.Run, what, tasks.Change{Hold: &hold})
	case k == "p":
		m.prompt = &numberPrompt{label: fmt.Sprintf("priority of %s (now %d): ", what, r.Priority), run: r.Run, what: what}
	default:
		m.prompt = &numberPrompt{label: fmt.Sprintf("-j limit of %s (now %d, 0 for none): ", what, r.AtOnce), run: r.Run, what: what, isLimit: true}
	}
}

// typeNumber handles a key while the prompt is open.
func (m *model) typeNumber(k string) {
	p := m.prompt
	switch {
	case k == "Enter":
		m.prompt = nil
		m.submitNumber(p)
	case k == "Esc":
		m.prompt = nil
		m.notice = "nothing was changed"
	case k == "Backspace":
		_, n := utf8.DecodeLastRuneInString(p.typed)
		p.typed = p.typed[:len(p.typed)-n]
	case utf8.RuneCountInString(k) == 1 && len(p.typed) < maxDigits:
		p.typed += k
	}
}

// submitNumber queues a request for the change that the user typed. The agent checks the number's
// range.
func (m *model) submitNumber(p *numberPrompt) {
	n, err := strconv.Atoi(p.typed)
	switch {
	case err != nil:
		m.notice = "nothing was changed: expected a whole number"
	case p.isLimit:
		m.wishChange(p.run, p.what, tasks.Change{AtOnce: &n})
	default:
		m.wishChange(p.run, p.what, tasks.Change{Priority: &n})
	}
}

func (m *model) wishChange(run tasks.ID, what string, c tasks.Change) {
	m.notice = "changing " + what
	m.wishes = append(m.wishes, wish{id: run, what: what, change: &c})
}

// sendChange asks the agent to apply k.change, and returns a message about the outcome.
func (k wish) sendChange(ctx context.Context, c *client.Client) string {
	job, err := c.Change(ctx, k.id, *k.change)
	if err != nil {
		return fmt.Sprintf("can't change %s: %v", k.what, err)
	}
	return k.what + ": " + ChangeText(*k.change, &job)
}
