package top

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
)

// model contains everything that the screen shows. Only Watch's goroutine uses it.
type model struct {
	explain func(*api.TaskStatus) string // says what a task waits for, or how it failed

	info             api.Info
	known            bool      // info came from the agent that is answering now
	unreachable      string    // why the agent doesn't answer; empty if it does
	unreachableSince time.Time // when it stopped answering

	kept    bool        // the pool has keepers
	keepers api.Keepers // the keepers' last known state

	here []api.HostTask // the tasks running on the agent's host
	pool poolJobs

	lists    [numPanes]list
	answered [numPanes]lastAnswer
	focus    pane
	moreRuns bool // the agent may have more jobs than it returned
	pace     map[tasks.ID]*pace
	tab      int              // the index in tabs of the tasks pane's state filter
	tasksOf  tasks.ID         // the job whose tasks are shown
	overview *api.RunOverview // that job's overview; nil if not received yet, or if the job is gone
	usages   render.Usages    // the CPU and memory use of its running tasks

	output *output // the output view, or nil if it isn't open
	help   bool
	typing bool // the user is typing a filter for the focused pane
	ask    *wish
	prompt *numberPrompt
	quit   bool
	wishes []wish // the actions that Watch hasn't sent to the agent yet

	notice   string // feedback on the last key, shown for noticeFor
	noticeAt time.Time
}

// noticeFor is how long a notice replaces the list of keys.
const noticeFor = 5 * time.Second

// lastAnswer records when a pane's data was last received, and how long the request took.
type lastAnswer struct {
	at   time.Time
	cost time.Duration // including the time spent in this process
}

// wish is an action that the user wants the agent to take on a task or job. It is a cancellation by
// default, a retry if again is set, and a change to a job if change is set.
type wish struct {
	text   string // the question that asks the user to confirm it
	id     tasks.ID
	what   string
	again  bool
	change *tasks.Change
}

// newModel returns a model that shows nothing yet.
func newModel(explain func(*api.TaskStatus) string) *model {
	summarize := func(t *api.TaskStatus) string { return cmdmsg.Summary(explain(t)) }
	return &model{explain: summarize, focus: paneRuns}
}

// storeAnswer stores an answer of the agent.
func (m *model) storeAnswer(a *answer, now time.Time) {
	for p, requested := range a.request.panes() {
		if requested {
			m.answered[p] = lastAnswer{now, a.cost[p]}
			if m.kept { // time spent waiting for a new leader isn't load on the agent
				m.answered[p].cost = min(a.cost[p], maxKeptCost)
			}
		}
	}

	if a.err != nil {
		m.noAnswer(a.err, now)
		return
	}
	if m.unreachable != "" {
		m.unreachable = ""
		m.notice = "reconnected to the agent"
		m.noticeAt = now
	}

	if a.request.info {
		m.info = a.info
		m.known = true
	}
	if a.request.members {
		m.lists[paneMembers].unfiltered = membersOf(a.members)
		m.kept = slices.ContainsFunc(a.members, api.Member.OfKeepers)
	}
	if a.request.runs > 0 {
		m.moreRuns = len(a.runs) >= a.request.runs
		m.lists[paneRuns].unfiltered = m.runsOf(a.runs, now)
	}
	if a.request.run == m.tasksOf && !m.tasksOf.IsZero() {
		m.overview = a.overview
	}

	m.applyFilters(now)
	m.updateOutput()
}

// updateOutput updates the task whose output is visible. After a retry of the task, the new output replaces the old one.
func (m *model) updateOutput() {
	if m.output == nil {
		return
	}
	all := m.statuses()
	i := slices.IndexFunc(all, func(t api.TaskStatus) bool { return t.ID == m.output.task.ID })
	if i < 0 {
		return
	}

	t := &task{TaskStatus: &all[i], why: m.explain(&all[i])}
	if t.Retry != m.output.task.Retry {
		m.output = &output{tail: newTail(), follow: true}
	}
	m.output.task = t
}

// noAnswer records that the agent didn't answer, and why.
func (m *model) noAnswer(err error, now time.Time) {
	if m.unreachable == "" {
		m.unreachableSince = now
	}
	m.unreachable = cmdmsg.Summary(err.Error())
	m.known = false // another agent may answer next
}

// showsPanes reports whether the panes are visible, rather than the help, a task's output or the
// pool's jobs.
func (m *model) showsPanes() bool { return !m.help && m.output == nil && !m.pool.open }

// focusedList returns the list that key presses apply to.
func (m *model) focusedList() *list {
	if m.pool.open {
		return &m.pool.list
	}
	return &m.lists[m.focus]
}

// run returns the selected job, or nil.
func (m *model) run() *run {
	r, _ := m.lists[paneRuns].current().(*run)
	return r
}

// task returns the selected task, or nil.
func (m *model) task() *task {
	t, _ := m.lists[paneTasks].current().(*task)
	return t
}

// applyFilters refreshes the rows of all lists from their filters. As long as the user hasn't moved
// the selection, the selected job stays selected until it ends.
func (m *model) applyFilters(now time.Time) {
	m.pool.applyFilter()
	m.lists[paneMembers].applyFilter()
	runs := &m.lists[paneRuns]
	runs.applyFilter()

	i := slices.IndexFunc(runs.rows, func(r row) bool { return r.(*run).Run == m.tasksOf })
	if i >= 0 && !runs.moved && !runs.rows[i].(*run).state.Final() {
		runs.choose(i)
	}
	m.showTasks(now)
}

const (
	// askEvery is the shortest interval between two refreshes of a pane.
	askEvery = time.Second
	// askShare limits the load on the agent: before refreshing a pane, top waits this many times as
	// long as the last request took.
	askShare = 30
	// maxKeptCost caps the request time that askShare multiplies, in a pool with keepers.
	maxKeptCost = 100 * time.Millisecond
	// leastRuns is the minimum number of jobs to request. filteredRuns is the number requested
	// while a filter is set, and also the maximum.
	leastRuns    = 20
	filteredRuns = 1000
	// addedRuns is how many running tasks, and how many failed ones, fetchRuns looks up to find
	// active jobs that aren't among the newest.
	addedRuns = 10
	// wholeRun is the number of tasks up to which a job's overview includes all of them.
	wholeRun = 1000
	// listedTasks is how many queued or done tasks addTasks requests for a job larger than
	// wholeRun.
	listedTasks = 200
)

// request says what to request from the agent. The zero request requests nothing.
type request struct {
	info    bool
	members bool
	runs    int           // how many jobs to list; 0 for none
	run     tasks.ID      // the job whose tasks to fetch; zero for none
	states  []tasks.State // for a job larger than wholeRun, also fetch tasks in these states
}

// panes returns the panes that the request is for.
func (r *request) panes() [numPanes]bool {
	return [numPanes]bool{r.members, r.runs > 0, !r.run.IsZero()}
}

func (r *request) empty() bool { return r.panes() == [numPanes]bool{} }

// answer is the agent's answer to a request.
type answer struct {
	request  request
	info     api.Info
	members  []api.Member
	runs     []api.RunSummary
	overview *api.RunOverview // nil if the agent no longer has the job
	cost     [numPanes]time.Duration
	err      error
}

// nextRequest returns a request for the visible parts that may have changed.
func (m *model) nextRequest(now time.Time) request {
	var req request
	if m.help {
		return req
	}

	due := func(p pane) bool {
		g := &m.answered[p]
		return g.at.IsZero() || now.Sub(g.at) >= max(askEvery, askShare*g.cost)
	}

	req.members = m.output == nil && due(paneMembers)
	if m.pool.open { // here, only the header line needs the members
		req.info = req.members && !m.known
		return req
	}

	if runs := &m.lists[paneRuns]; due(paneRuns) {
		req.runs = min(max(leastRuns, runs.top+2*runs.visible), filteredRuns)
		if runs.filter != "" {
			req.runs = filteredRuns
		}
	}

	r := m.run()
	hasTaskList := r != nil && r.singleTask() == nil
	canAnswer := hasTaskList && (r.From == "" || m.keepers.Running)
	if canAnswer && due(paneTasks) && m.tasksMayChange(r) {
		req.run = r.Run
		if tab := tabs[m.tab]; r.Count > wholeRun && (tab == tasks.StateQueued || tab == tasks.StateDone) {
			req.states = []tasks.State{tab}
		}
	}

	req.info = !req.empty() && !m.known
	return req
}

// tasksMayChange reports whether tasks of a run may have changed since the last answer.
func (m *model) tasksMayChange(r *run) bool {
	if m.overview == nil || m.overview.FinishedAt == nil || r.FinishedAt == nil {
		return true
	}
	wasRetried := len(retriesOf(&m.overview.RunSummary)) != len(retriesOf(r.RunSummary))
	return wasRetried || m.overview.Count != r.Count
}

// fetch sends a request to the agent.
func fetch(ctx context.Context, c *client.Client, req request) *answer {
	a := &answer{request: req}
	if req.info {
		a.info, a.err = c.Info(ctx)
	}

	for p, f := range [numPanes]func(context.Context, *client.Client) error{a.fetchMembers, a.fetchRuns, a.fetchTasks} {
		if a.err == nil && req.panes()[p] {
			start := time.Now()
			a.err = f(ctx, c)
			a.cost[p] = time.Since(start)
		}
	}
	return a
}

func (a *answer) fetchMembers(ctx context.Context, c *client.Client) (err error) {
	a.members, err = c.Members(ctx)
	a.members = slices.DeleteFunc(a.members, api.Member.IsFinishedCommand)
	return err
}

// fetchRuns requests the list of jobs. The agent prefers the newest unfinished jobs, which may all
// be queued. So if the list is full of unfinished jobs, fetchRuns adds the jobs with the newest
// running or failed tasks.
func (a *answer) fetchRuns(ctx context.Context, c *client.Client) (err error) {
	a.runs, err = c.Runs(ctx, a.request.runs)
	if err != nil || len(a.runs) < a.request.runs || slices.ContainsFunc(a.runs, func(r api.RunSummary) bool { return r.FinishedAt != nil }) {
		return err
	}

	for _, states := range [][]tasks.State{{tasks.StateRunning}, {tasks.StateFailed, tasks.StateLost}} {
		list, err := c.Tasks(ctx, client.Filter{States: states, Newest: true, Limit: addedRuns})
		if err != nil {
			return err
		}
		for i := range list {
			id := list[i].Run
			if slices.ContainsFunc(a.runs, func(r api.RunSummary) bool { return r.Run == id }) {
				continue
			}

			o, err := c.Run(ctx, id)
			if err == nil {
				a.runs = append(a.runs, o.RunSummary)
			} else if !errors.Is(err, tasks.ErrUnknown) { // ErrUnknown means that the job is gone
				return err
			}
		}
	}
	return nil
}

// fetchTasks requests the overview of a job, with its tasks. The overview of a large job omits
// queued and done tasks, so fetchTasks adds some of these if the user wants to see them, or if
// there are no others.
func (a *answer) fetchTasks(ctx context.Context, c *client.Client) error {
	o, err := c.Run(ctx, a.request.run)
	if errors.Is(err, tasks.ErrUnknown) { // the agent has forgotten it
		return nil
	}
	if err != nil {
		return err
	}

	states := a.request.states
	if len(states) == 0 && len(o.Tasks) == 0 {
		states = []tasks.State{tasks.StateQueued, tasks.StateDone}
	}
	if len(states) > 0 {
		err = addTasks(ctx, c, &o, states)
	}
	a.overview = &o
	return err
}

// addTasks adds queued or done tasks to a job's overview, from the original submission and from
// each retry. A retry never repeats a queued or done task, so none of them has been superseded.
func addTasks(ctx context.Context, c *client.Client, o *api.RunOverview, states []tasks.State) error {
	runs := append([]tasks.ID{o.Run}, retriesOf(&o.RunSummary)...)
	for _, run := range runs {
		// A run's task IDs sort directly after the run's own ID.
		list, err := c.Tasks(ctx, client.Filter{States: states, After: run, Limit: listedTasks})
		if err != nil {
			return err
		}
		o.Tasks = append(o.Tasks, slices.DeleteFunc(list, func(t api.TaskStatus) bool { return t.Run != run })...)
	}
	return nil
}
