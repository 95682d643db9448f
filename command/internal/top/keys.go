package top

import (
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/gdamore/tcell/v3"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// keyOf returns the character that a key types, or tcell's name for a special key. It returns ""
// for a character typed with Ctrl, Alt or Meta, and for a special key without a name.
func keyOf(e *tcell.EventKey) string {
	switch {
	case e.Key() != tcell.KeyRune:
		return tcell.KeyNames[e.Key()]
	case e.Modifiers()&(tcell.ModCtrl|tcell.ModAlt|tcell.ModMeta) != 0:
		return ""
	}
	_, n := utf8.DecodeRuneInString(e.Str())
	return e.Str()[:n]
}

// handleKey handles a key.
func (m *model) handleKey(k string, now time.Time) {
	m.notice = ""
	m.noticeAt = now

	switch {
	case k == "Ctrl-C":
		m.quit = true
	case m.ask != nil:
		m.answerQuestion(k)
	case m.prompt != nil:
		m.typeNumber(k)
	case m.typing:
		m.typeFilter(k, now)
	case k == "q":
		m.quit = true
	case m.help:
		m.help = false
	case k == "?":
		m.help = true
	case m.pool.open:
		m.pressPoolJobs(k, now)
	case k == "o":
		m.output = nil
		m.pool.open = true
	case k == "c":
		m.askCancel()
	case k == "r":
		m.askRetry()
	case k == "h" || k == "p" || k == "j":
		m.pressChange(k)
	case m.output != nil:
		m.pressOutput(k)
	default:
		m.pressPane(k, now)
	}
}

// rowsMoved returns how far a key moves in a list with a number of visible rows, or 0 for other keys.
func rowsMoved(k string, visible int) int {
	const toTheEnd = 1 << 30
	return map[string]int{
		"Up": -1, "PgUp": -max(1, visible-1), "Home": -toTheEnd,
		"Down": 1, "PgDn": max(1, visible-1), "End": toTheEnd,
	}[k]
}

func (m *model) pressPane(k string, now time.Time) {
	l := &m.lists[m.focus]

	switch k {
	case "Tab":
		m.focus = (m.focus + 1) % numPanes
	case "Backtab":
		m.focus = (m.focus + numPanes - 1) % numPanes
	case "Left":
		m.chooseTab(m.tab+len(tabs)-1, now)
	case "Right":
		m.chooseTab(m.tab+1, now)
	case "/":
		m.typing = true
	case "Esc":
		switch {
		case l.filter != "":
			l.filter = ""
			m.applyFilters(now)
		case m.focus == paneTasks && m.tab != 0:
			m.chooseTab(0, now)
		default:
			m.focus = paneRuns
		}
	case "Enter":
		switch t := m.task(); {
		case m.focus == paneMembers:
			m.notice = "enter shows a task's output: select one with tab and the arrow keys"
		case m.focus == paneRuns && len(m.lists[paneTasks].rows) != 1:
			m.focus = paneTasks
		case t != nil:
			m.output = &output{task: t, tail: newTail(), follow: true}
		}
	default:
		if by := rowsMoved(k, l.visible); by != 0 {
			l.moved = true
			l.choose(l.at + by)
			m.showTasks(now)
		}
	}
}

// chooseTab switches the tasks pane to tabs[i]. The first tab lists tasks in any state, and each of
// the others lists the tasks in one state.
func (m *model) chooseTab(i int, now time.Time) {
	m.tab = i % len(tabs)
	m.focus = paneTasks
	m.answered[paneTasks] = lastAnswer{}
	m.showTasks(now)
}

func (m *model) pressOutput(k string) {
	o := m.output
	switch by := rowsMoved(k, o.height); {
	case slices.Contains([]string{"Esc", "Enter", "Left", "Tab"}, k):
		m.output = nil
	case k == "End":
		o.follow = true
	case by != 0:
		o.scroll(by)
	}
}

func (m *model) typeFilter(k string, now time.Time) {
	f := &m.focusedList().filter
	switch {
	case k == "Enter":
		m.typing = false
	case k == "Esc":
		m.typing = false
		*f = ""
	case k == "Backspace" && *f == "":
		m.typing = false
	case k == "Backspace":
		_, n := utf8.DecodeLastRuneInString(*f)
		*f = (*f)[:len(*f)-n]
	case utf8.RuneCountInString(k) == 1:
		*f += k
	default:
		m.typing = false
		m.handleKey(k, now)
	}

	if m.focus == paneRuns {
		m.answered[paneRuns] = lastAnswer{} // more runs are requested with a filter
	}
	m.applyFilters(now)
}

// askCancel asks whether to cancel the selected run or task.
func (m *model) askCancel() {
	t := m.task()
	r := m.run()
	if m.output != nil {
		t = m.output.task
	}

	switch {
	case m.output == nil && m.focus == paneMembers:
		m.notice = "c cancels a job or a task: select one with tab and the arrow keys"
	case m.output == nil && m.focus == paneRuns && r != nil:
		m.askCancelRun(r)
	case t == nil:
		m.notice = "nothing is selected"
	case t.State.Final():
		m.notice = "nothing to cancel: task " + t.ID.Short() + " has finished"
	default:
		what := "task " + t.ID.Short()
		text := fmt.Sprintf("Cancel %s (%s), which is queued?", what, t.label())
		if t.State == tasks.StateRunning {
			text = fmt.Sprintf("Cancel %s (%s), which is running on %s?", what, t.label(), t.Worker)
		}
		m.ask = &wish{text: text, id: t.ID, what: what}
	}
}

// askRetry asks the user whether to retry the selected task, or the unsuccessful tasks of the
// selected job.
func (m *model) askRetry() {
	t := m.task()
	r := m.run()
	if m.output != nil {
		t = m.output.task
	}

	switch {
	case m.output == nil && m.focus == paneRuns && r != nil:
		if n := r.Failed + r.Lost + r.Cancelled; n > 0 {
			text := fmt.Sprintf("Retry %d %s of %s (%s)?", n, phrase.Plural(n, "task", "tasks"), "job "+r.ShownID().Short(), r.label())
			m.ask = &wish{text: text, id: r.Run, what: "job " + r.ShownID().Short(), again: true}
			return
		}
		m.notice = "nothing to retry: job " + r.ShownID().Short() + " has no failed tasks"
	case m.focus != paneMembers && t != nil && t.State.Final():
		text := fmt.Sprintf("Retry task %s (%s)?", t.ID.Short(), t.label())
		m.ask = &wish{text: text, id: t.ID, what: "task " + t.ID.Short(), again: true}
	default:
		m.notice = "r retries failed tasks: select a job or a finished task"
	}
}

func (m *model) askCancelRun(r *run) {
	open := r.Running + r.Queued
	what := "job " + r.ShownID().Short()
	if open == 0 && !r.Growing {
		m.notice = "nothing to cancel: " + what + " has finished"
		return
	}

	text := fmt.Sprintf("Cancel %d %s of %s (%s): %d running, %d queued", open, phrase.Plural(open, "task", "tasks"), what, r.label(), r.Running, r.Queued)
	if r.Growing {
		text += ", and any not yet submitted"
	}
	m.ask = &wish{text: text + "?", id: r.Run, what: what}
}

func (m *model) answerQuestion(k string) {
	yes := k == "y" || k == "Y" || k == "Enter"
	switch {
	case yes && m.ask.again:
		m.notice = "retrying " + m.ask.what
	case yes:
		m.notice = "cancelling " + m.ask.what
	case m.ask.again:
		m.notice = "nothing was retried"
	default:
		m.notice = "nothing was cancelled"
	}

	if yes {
		m.wishes = append(m.wishes, *m.ask)
	}
	m.ask = nil
}

// fulfilled shows the outcome of a cancel, retry or change request, and has the jobs and tasks
// reloaded.
func (m *model) fulfilled(notice string, now time.Time) {
	m.notice = notice
	m.noticeAt = now
	m.answered[paneRuns] = lastAnswer{}
	m.answered[paneTasks] = lastAnswer{}
}
