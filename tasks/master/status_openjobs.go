package master

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/archive"
)

// OpenJob describes how much of the pool an unfinished job is using, including its retries.
type OpenJob struct {
	ID                      tasks.ID // the id that lists show; zero for ephemeral tasks, which are grouped by owner and name
	Owner, Name, Line       string
	From                    string // see tasks.Options
	Slots, Running, Waiting int
	QueuedAt                time.Time
	Wait                    tasks.WaitCode // empty if no task is waiting
}

// OpenJobs returns all jobs that occupy slots, plus up to limit of the newest other unfinished
// jobs. The order is unspecified.
func (m *Master) OpenJobs(limit int) []OpenJob {
	runs := m.recentRuns(archive.AnyOwner, limit)
	slots, calls := m.heldSlots()
	for r := range slots {
		runs[r] = true
	}

	jobs := map[tasks.ID]OpenJob{} // by first run
	for r := range runs {
		if r.hasEnded() {
			continue
		}

		s := r.summarize()
		first := cmp.Or(s.RetryOf, s.Run)
		jobs[first] = jobs[first].withRun(&s, slots[r])
	}
	return slices.AppendSeq(calls, maps.Values(jobs))
}

func (j OpenJob) withRun(s *Summary, slots int) OpenJob {
	j.ID = cmp.Or(s.RetryOf, s.Run)
	if s.Only != nil && !s.Several && s.RetryOf.IsZero() {
		j.ID = s.Only.ID
	}

	j.Owner = s.Owner
	j.From = s.From
	j.Name = s.Name
	j.Line = s.Line
	j.QueuedAt = j.ID.Time()

	j.Slots += slots
	j.Running += s.Running
	j.Waiting += s.Queued + s.Unsent
	if s.Wait != nil && s.Queued > 0 {
		j.Wait = s.Wait.Code
	}
	return j
}

// heldSlots returns how many slots the running attempts of each run occupy. Ephemeral runs appear
// in no list, so they are returned as calls instead, grouped by owner and name.
func (m *Master) heldSlots() (slots map[*Run]int, calls []OpenJob) {
	m.mu.Lock()
	defer m.mu.Unlock()

	slots = map[*Run]int{}
	byCaller := map[[2]string]OpenJob{}

	for _, w := range m.roster.workers {
		for seat, held := range w.Running() {
			r := taskOf(seat).run
			if !r.Options.Ephemeral {
				slots[r] += held
				continue
			}

			key := [2]string{r.Options.Owner, r.Options.Name}
			j := cmp.Or(byCaller[key], OpenJob{Owner: r.Options.Owner, Name: r.Options.Name, QueuedAt: r.id.Time()})
			j.Slots += held
			j.Running++
			byCaller[key] = j
		}
	}
	return slots, slices.Collect(maps.Values(byCaller))
}
