package master

import (
	"errors"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/wire"
)

// Counts has the number of tasks in each state.
type Counts struct{ Queued, Running, Done, Failed, Cancelled, Lost int }

// of returns the count of a state.
func (c *Counts) of(s tasks.State) *int {
	switch s {
	case tasks.StateQueued:
		return &c.Queued
	case tasks.StateRunning:
		return &c.Running
	case tasks.StateDone:
		return &c.Done
	case tasks.StateFailed:
		return &c.Failed
	case tasks.StateCancelled:
		return &c.Cancelled
	}
	return &c.Lost
}

// move updates the counts for a task that changes from state was to state is. Either may be "", for
// a task that is added or removed.
func (c *Counts) move(was, is tasks.State) {
	if was != "" {
		*c.of(was)--
	}
	if is != "" {
		*c.of(is)++
	}
}

// Tasks returns the number of all tasks.
func (c *Counts) Tasks() int {
	return c.Queued + c.Running + c.Done + c.Failed + c.Cancelled + c.Lost
}

// Summary describes a run as a whole.
type Summary struct {
	Run tasks.ID
	// Name is the name of the submission, and Line its command, see tasks.Task.Line. The Line of a
	// batch is its Options.Command, or else the command of its first task.
	Name, Line string
	From       string // see tasks.Options; may be empty if the run has left memory
	Key        string // see tasks.Options
	Owner      string // see tasks.Options
	Several    bool   // see Run.Several
	Growing    bool   // tasks can still be added
	// Interrupted is set if the client went away early, or the run was stopped before its last
	// input. Some tasks were then cancelled or never sent.
	Interrupted bool
	Unsent      int  // number of tasks in its List that were never added; not included in Counts
	Stopping    bool // all tasks that have not ended were cancelled
	Search      bool // it halts after a number of successes, see tasks.Halt
	Found       bool // it is a search, and has reached that number
	Counts
	QueuedAt, StartedAt time.Time // StartedAt is when the first task started, or zero if none has
	FinishedAt          time.Time // zero until the run has ended

	// RetryOf is the id of the job's first run if this summary describes a retry round or one of
	// its tasks. Otherwise it is zero.
	RetryOf tasks.ID

	Settings Settings // zero if the run has ended

	// HeldFor is how long the run has been on hold since StartedAt, not counting a current hold. It
	// is negative if a restart has lost that information, and zero if the run has ended.
	HeldFor time.Duration

	allRead bool // it had received all its tasks when it was interrupted

	// Waits explains what a task is waiting for, such as a slot, a silent worker or disk space. While
	// workers are preparing tasks, it describes their progress instead.
	Waits string
	// Wait is the same reason as a code with fields. It is nil if Waits is empty.
	Wait *tasks.Wait
	// Preparing is how many of the running tasks wait for their inputs, their setup or their image.
	Preparing int
	// Only is the result of the run's single task, trimmed as in lists. It is nil if there are
	// several tasks.
	Only *tasks.Result
}

// Open reports whether the run has not ended.
func (s *Summary) Open() bool { return s.Growing || s.Queued+s.Running > 0 }

// Succeeded reports whether the run has ended, and each of its tasks has succeeded or it has found what it searched for.
func (s *Summary) Succeeded() bool { return !s.Open() && (s.Found || s.Done == s.Tasks()) }

// Unsuccessful returns the number of tasks that have ended without success.
func (c *Counts) Unsuccessful() int { return c.Failed + c.Cancelled + c.Lost }

// setSearch sets Search and Found from the counts and the options of the run.
func (s *Summary) setSearch(o *tasks.Options) {
	total := s.Tasks()
	if s.Growing {
		total = -1
	}

	halt := dispatch.Search(o)
	s.Search = halt != nil
	s.Found = s.Search && halt.Reached(0, s.Done, total) != ""
}

// progress tracks the tasks of a batch. For an ephemeral batch, only counts is set. Master.mu
// guards it.
type progress struct {
	counts              Counts
	line                string         // the command, for Summary.Line
	firstStart, lastEnd schedule.Stamp // when the first task started, and the last ended
}

// moved updates the progress when t changes from state was to state is.
func (b *progress) moved(t *task, was, is tasks.State) {
	b.counts.move(was, is)
	if t.run.Options.Ephemeral {
		return
	}

	if was == "" && b.line == "" {
		b.line = lineOf(t.Spec)
	}
	if is != tasks.StateQueued && b.firstStart == 0 {
		b.firstStart = t.StartedAt
	}
	if is.Final() {
		b.lastEnd = schedule.StampOf(time.Now())
	}
}

// summaryLocked returns the summary of a run. Unless the run is a batch, the summary lacks the Line
// until a task has ended.
func (r *Run) summaryLocked() Summary {
	s := Summary{
		Run:      r.id,
		Name:     r.Options.Name,
		From:     r.Options.From,
		Key:      r.Options.Key,
		Owner:    r.Options.Owner,
		Several:  r.several,
		Growing:  !r.sealed,
		QueuedAt: r.id.Time(),
	}
	if !r.hasEndedLocked() {
		r.m.readClockLocked()
	}
	r.describeLocked(&s)

	s.setSearch(r.Options)
	s.Settings = r.settingsLocked()
	if s.Open() && r.changedLocked() {
		s.HeldFor = r.extra.change.heldFor
	}
	s.RetryOf = r.m.retention.RetryOf(r.id)
	if s.Open() {
		s.FinishedAt = time.Time{}
	}

	if s.Queued > 0 {
		if t := r.queuedLocked(); t != nil {
			s.Wait = t.waitReason(nil)
		} else if r.isAsideLocked() {
			s.Wait = asideReason
		}
	} else if left := s.Running; left > 0 {
		for t := range r.tasksInLocked(r.m.lists[runningList]) {
			left--
			if !t.stopping() || left == 0 {
				s.Stopping = t.stopping()
				break
			}
		}
	}

	if s.Wait == nil && s.Running > 0 {
		s.Wait = r.silenceReasonLocked()
	}
	if n, text := r.preparationsLocked(0); n > 0 {
		s.Preparing = n
		s.Wait = &tasks.Wait{Code: tasks.WaitPreparation, Detail: text}
	}
	if r.extra != nil && r.extra.noRoom > 0 || s.Open() && r.m.room.stuckRuns[r] {
		s.Wait = &tasks.Wait{Code: tasks.WaitFiles, Host: r.m.hostName()}
	}

	s.Waits = wording.Wait(s.Wait)
	return s
}

// stopping reports whether t was cancelled. A task that was only dropped may run to its end.
func (t *task) stopping() bool { return t.Stop != 0 && !t.dropped }

// addTasksLocked adds the tasks of r to the summary. r must not be a batch.
func (s *Summary) addTasksLocked(r *Run) {
	for _, t := range r.tasks {
		*s.of(t.state())++

		started := t.startedAt().Time()
		if t.result != nil {
			s.Line = t.result.Line
			started = t.result.Started
			if t.result.FinishedAt.After(s.FinishedAt) {
				s.FinishedAt = t.result.FinishedAt
			}
		}
		if !started.IsZero() && (s.StartedAt.IsZero() || started.Before(s.StartedAt)) {
			s.StartedAt = started
		}
	}
}

// summarize returns the summary of a run in memory.
func (r *Run) summarize() Summary {
	r.m.mu.Lock()
	s := r.summaryLocked()
	ts := r.tasks
	r.m.mu.Unlock()

	if len(ts) > 0 {
		first := r.m.snapshots(ts[:1], nil)[0].Result
		s.Line = first.Line
		if len(ts) == 1 {
			s.Only = archive.Trim(first)
		}
	}
	return s
}

// Runs returns at most limit runs, in order of submission. It selects the newest runs that have not
// ended and, if these are fewer, the newest that have.
func (m *Master) Runs(limit int) []Summary { return m.runsOf(archive.AnyOwner, limit) }

// runsOf implements Runs, restricted to the owners that the filter selects.
func (m *Master) runsOf(of archive.OwnerFilter, limit int) []Summary {
	var open, ended []Summary
	seen := map[tasks.ID]bool{}
	for r := range m.recentRuns(of, limit) {
		s := r.summarize()
		seen[r.id] = true
		if s.Open() {
			open = append(open, s)
		} else {
			ended = append(ended, s)
		}
	}

	newest := func(n int, list []Summary) []Summary {
		slices.SortFunc(list, func(a, b Summary) int { return a.Run.Compare(b.Run) })
		return list[max(0, len(list)-n):]
	}
	room := max(0, limit-len(open))
	ended = append(ended, m.endedRuns(of, room, seen)...)
	return newest(limit, append(open, newest(room, ended)...))
}

// recentRuns returns the newest runs that have not ended, and ended runs that are only in memory.
func (m *Master) recentRuns(of archive.OwnerFilter, limit int) map[*Run]bool {
	runs := map[*Run]bool{}
	for _, list := range m.lists {
		seen := map[*Run]bool{}
		m.walkPages(list, func(t *task) bool {
			if t.run.phase != life.RunAccepting && of.Selects(t.run.Options) {
				seen[t.run] = true
				runs[t.run] = true
			}
			return len(seen) < limit
		})
	}
	return runs
}

// maxEndsBytes is the record size up to which a single-task run is stored without totals.
const maxEndsBytes = 16 << 10

// record returns the totals of an ended run for the journal, so that lists need not read its results.
func (s Summary) record(e *retention.Item) journal.Record {
	rec := record.Totals{
		Name:        s.Name,
		Owner:       s.Owner,
		Line:        s.Line,
		Several:     s.Several,
		Done:        s.Done,
		Failed:      s.Failed,
		Cancelled:   s.Cancelled,
		Lost:        s.Lost,
		QueuedAt:    schedule.StampOf(s.QueuedAt),
		StartedAt:   schedule.StampOf(s.StartedAt),
		FinishedAt:  schedule.StampOf(s.FinishedAt),
		Clock:       e.EndedAt,
		Bytes:       e.Bytes,
		Interrupted: s.Interrupted,
		Stored:      e.Blocks != nil,
		Unfetched:   e.Unfetched,
		HasOutput:   e.HasOutput,
		Found:       s.Found,
		AllRead:     s.allRead && s.Unsent == 0,
		Unsent:      s.Unsent,
		Verbatim:    true,
	}

	e.EachFile(func(c *tasks.Content) { rec.Bytes -= c.Size })
	for i, id := range e.Tasks { // the files of tasks in blocks have records of their own
		for _, f := range e.Files[id] {
			f.Index = uint32(i)
			rec.Files = append(rec.Files, f)
		}
	}
	return journal.Record{Kind: record.KindTotals, ID: s.Run, Value: record.Encode(&rec)}
}

// countsOf returns the counts in the totals of an ended run.
func countsOf(rec *record.Totals) Counts {
	return Counts{Done: rec.Done, Failed: rec.Failed, Cancelled: rec.Cancelled, Lost: rec.Lost}
}

// maxNotable is how many tasks Overview returns.
const maxNotable = 1000

// Overview returns the summary of a run, and its tasks trimmed as in lists. If the run has more
// than maxNotable (1,000) tasks, it only returns up to maxNotable that are running or
// unsuccessful. If id refers to a task, it returns that task alone. The error is ErrUnknown if id
// is neither a run nor a task.
func (m *Master) Overview(id tasks.ID) (Summary, []tasks.Result, error) {
	r, err := m.Run(id)
	if errors.Is(err, tasks.ErrUnknown) {
		return m.overviewOfTask(id)
	}
	if err != nil {
		return Summary{}, nil, err
	}

	s := r.summarize()
	explainsItself := s.Wait.Is(tasks.WaitLimit) || s.Wait.Is(tasks.WaitDisk)
	if s.Wait != nil && s.Preparing == 0 && !explainsItself {
		m.mu.Lock()
		if t := r.queuedLocked(); t != nil && r.phase != life.RunPending && !r.onHoldLocked() {
			s.Waits += t.slotsHeldBy(s.Wait.Resource)
		}
		m.mu.Unlock()
	}
	return s, r.set.overview(r, s.Tasks() <= maxNotable), nil
}

// overviewOf returns the states of up to maxNotable tasks in ts. Unless all is set, it only
// includes running and unsuccessful tasks.
func (m *Master) overviewOf(ts []*task, all bool) (rs []tasks.Result) {
	for _, a := range m.snapshots(ts, map[*schedule.Class]*tasks.Wait{}) {
		isNotable := a.State != tasks.StateQueued && a.State != tasks.StateDone
		if len(rs) < maxNotable && (all || isNotable) {
			rs = append(rs, *archive.Trim(a.Result))
		}
	}
	return rs
}

func (m *Master) overviewOfTask(id tasks.ID) (Summary, []tasks.Result, error) {
	r, err := m.Task(id)
	if err != nil {
		return Summary{}, nil, err
	}
	archive.Trim(&r)

	s := Summary{
		Run:        r.Run,
		Name:       r.Name,
		Key:        r.Key,
		Owner:      r.Owner,
		Line:       r.Line,
		QueuedAt:   r.QueuedAt,
		StartedAt:  r.Started,
		FinishedAt: r.FinishedAt,
		Waits:      r.Waits,
		Wait:       r.Wait,
		Stopping:   r.Stopping,
		Only:       &r,
	}
	*s.of(r.State)++
	s.RetryOf = m.retryOf(r.Run)
	s.Settings = m.settingsOf(r.Run)
	return s, []tasks.Result{r}, nil
}

// The Line of a batch is its Options.Command. A batch without one shows the command of its first task.

// lineOf returns the command line of an encoded task.
func lineOf(spec []byte) string {
	line, _ := wire.DecodeLine(spec)
	return line
}
