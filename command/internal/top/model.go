package top

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/message"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
)

// model has everything that the screen shows. Only one goroutine uses it.
type model struct {
	explain func(*api.TaskStatus) string // see Config.Explain

	info             api.Info
	known            bool      // info is from the agent that answers now
	unreachable      string    // why the agent does not answer; empty: it does
	unreachableSince time.Time // since when

	kept    bool        // some member belongs to the keepers
	keepers api.Keepers // their last answer

	here []api.HostTask // that run on the agent's host
	pool poolJobs

	lists    [numPanes]list
	answered [numPanes]lastAnswer
	focus    pane
	moreRuns bool // the agent has more runs than it returned
	pace     map[tasks.ID]*pace
	tab      int              // index in tabs of the state of the visible tasks
	tasksOf  tasks.ID         // run of the visible tasks
	overview *api.RunOverview // of that run; nil: not received yet, or forgotten
	usages   render.Usages    // of its running tasks

	output *output // nil: no output is visible
	help   bool
	typing bool // the filter of the focused pane
	ask    *wish
	prompt *numberPrompt
	quit   bool
	wishes []wish // that Watch has not started yet

	notice   string // consequence of the last key, visible for noticeFor
	noticeAt time.Time
}

// noticeFor is how long a notice replaces the list of keys.
const noticeFor = 5 * time.Second

// lastAnswer records the last request for a pane.
type lastAnswer struct {
	at   time.Time
	cost time.Duration // time that the agent and this process took
}

// wish names a task or a run to be cancelled or, with again set, to be run once more. With change set,
// it names a run to be changed.
type wish struct {
	text   string // the question with which the user confirms it
	id     tasks.ID
	what   string
	again  bool
	change *tasks.Change
}

// newModel returns a model that shows nothing yet.
func newModel(explain func(*api.TaskStatus) string) *model {
	summarize := func(t *api.TaskStatus) string { return message.Summary(explain(t)) }
	return &model{explain: summarize, focus: paneRuns}
}

// storeAnswer stores an answer of the agent.
func (m *model) storeAnswer(a *answer, now time.Time) {
	for p, requested := range a.request.panes() {
		if requested {
			m.answered[p] = lastAnswer{now, a.cost[p]}
			if m.kept { // the wait for a lost leader is no load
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

// noAnswer stores why the agent does not answer.
func (m *model) noAnswer(err error, now time.Time) {
	if m.unreachable == "" {
		m.unreachableSince = now
	}
	m.unreachable = message.Summary(err.Error())
	m.known = false // another agent may answer next
}

// showsPanes reports whether no other view replaces the panes.
func (m *model) showsPanes() bool { return !m.help && m.output == nil && !m.pool.open }

// focusedList returns the list that gets the keys.
func (m *model) focusedList() *list {
	if m.pool.open {
		return &m.pool.list
	}
	return &m.lists[m.focus]
}

// run returns the selected run, or nil.
func (m *model) run() *run {
	r, _ := m.lists[paneRuns].current().(*run)
	return r
}

// task returns the selected task, or nil.
func (m *model) task() *task {
	t, _ := m.lists[paneTasks].current().(*task)
	return t
}

// applyFilters applies the filters. Until the user chooses a run, the selected one stays selected until
// it has ended.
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
	// askEvery is how often a pane is requested.
	askEvery = time.Second
	// askShare bounds the load: the next request for a pane waits this many times as long as
	// the last answer took.
	askShare = 30
	// maxKeptCost is the longest time of an answer that counts in a pool with keepers.
	maxKeptCost = 100 * time.Millisecond
	// leastRuns and filteredRuns are how many runs are requested, without and with a filter.
	leastRuns    = 20
	filteredRuns = 1000
	// addedRuns bounds the tasks whose runs are added when they are not among the newest.
	addedRuns = 10
	// wholeRun is the number of tasks up to which the overview of a run has all of them.
	wholeRun = 1000
	// listedTasks is how many tasks of a larger run are requested in one state.
	listedTasks = 200
)

// request says what to request from the agent. The zero request requests nothing.
type request struct {
	info    bool
	members bool
	runs    int           // at most this many; 0: none
	run     tasks.ID      // whose tasks; zero: none
	states  []tasks.State // of the tasks to add to the overview of a run above wholeRun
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
	overview *api.RunOverview // nil: the agent has forgotten the run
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
	if m.pool.open { // only the first line needs the members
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

// fetchRuns requests runs. The agent lists the newest that have not ended, which may all be
// queued. Then fetchRuns adds those with the tasks that started or failed last.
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
			} else if !errors.Is(err, tasks.ErrUnknown) { // else the agent has forgotten it
				return err
			}
		}
	}
	return nil
}

// fetchTasks requests the tasks of a run. The overview of a large run lacks the tasks that are
// queued or done. fetchTasks adds some if the user wants to see them, or if there are no others.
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

// addTasks adds tasks that are queued or done to the overview of a job, from each of its runs. A retry repeats no such
// task, so each is the newest at its place.
func addTasks(ctx context.Context, c *client.Client, o *api.RunOverview, states []tasks.State) error {
	runs := append([]tasks.ID{o.Run}, retriesOf(&o.RunSummary)...)
	for _, run := range runs {
		// The ids of a run's tasks follow the id of the run.
		list, err := c.Tasks(ctx, client.Filter{States: states, After: run, Limit: listedTasks})
		if err != nil {
			return err
		}
		o.Tasks = append(o.Tasks, slices.DeleteFunc(list, func(t api.TaskStatus) bool { return t.Run != run })...)
	}
	return nil
}
