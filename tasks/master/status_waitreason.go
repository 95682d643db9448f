package master

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// explainAfter is how long a run waits for its first start before its followers get a notice with the reason.
const explainAfter = 2 * time.Second

// Notify enables notices for people, such as the reason why no task of the run has started for a
// while. It is called at most once, before Next.
func (f *Follower) Notify() {
	f.run.m.mu.Lock()
	defer f.run.m.mu.Unlock()

	f.noticeTimer = f.run.m.after(explainAfter, func() {
		if !f.closed && f.run.awaitsFirstAnswerLocked() {
			f.noticeTimer.Reset(explainAfter)
			return
		}

		f.noticeProgressLocked(false)
		if f.run.begun || f.run.ended > 0 {
			return
		}

		t := f.run.m.sched.First(f.run.id)
		if len(f.run.tasks) > 0 {
			t = &f.run.tasks[0].Task
		} else if first := f.run.queuedLocked(); t == nil && first != nil && first.waitsForLimits() {
			t = &first.Task
		}
		if t == nil {
			return
		}

		f.run.noticeWaitLocked(taskOf(t).waitReason(nil))
	})
	f.run.noticeKeptHereLocked()
}

// noticeWaitLocked tells the followers of r why it waits, once for each kind of reason. wait may be nil.
func (r *Run) noticeWaitLocked(wait *tasks.Wait) {
	if why := wording.Wait(wait); why != "" {
		r.noticeLocked("wait "+string(wait.Code), "waiting: "+why)
	}
}

// waitReason returns why t isn't starting or ending, or nil. known caches the reasons by class, and
// may be nil.
func (t *task) waitReason(known map[*schedule.Class]*tasks.Wait) *tasks.Wait {
	switch t.phase {
	case life.Blocked:
		return t.blockedReason()
	case life.Queued:
		return t.run.m.withJobName(t.queuedReason(known))
	case life.Sent, life.Running:
		return t.attemptReason()
	case life.Ending:
		if m := t.run.m; m.room.stuckRuns[t.run] {
			return &tasks.Wait{Code: tasks.WaitFiles, Host: m.hostName()}
		}
	}
	return nil
}

// withJobName adds the name of the job that is in the way on a worker's disk, if this master has that job.
func (m *Master) withJobName(wait *tasks.Wait) *tasks.Wait {
	if !wait.Is(tasks.WaitSpace) || m.store.run(wait.Job) == nil {
		return wait
	}

	named := *wait
	named.JobName = m.store.run(wait.Job).Options.Name
	return &named
}

// blockedReason returns why the blocked task t is waiting. A hold takes precedence, because only
// the user can end it. A schedule's own reason already mentions its hold.
func (t *task) blockedReason() *tasks.Wait {
	if r := t.run; r.onHoldLocked() && !r.keepsTimesLocked() {
		return r.holdReason()
	}
	return t.blocker().reason(t)
}

func (t *task) queuedReason(known map[*schedule.Class]*tasks.Wait) *tasks.Wait {
	m := t.run.m

	switch disk := t.run.diskReasonLocked(); {
	case t.Worker != nil:
		return t.workerReason()
	case t.fullLimitReason() != nil:
		return t.fullLimitReason()
	case disk != nil:
		return disk
	case t.run.awaitsSetupRetryLocked():
		return &tasks.Wait{Code: tasks.WaitRetryDelay}
	case m.quarantine != nil:
		return m.quarantine.reason(t)
	case t.Bound != nil:
		return t.boundReason()
	case t.environmentReason() != nil:
		return t.environmentReason()
	}
	return m.sched.Wait(&t.Task, known)
}

func (t *task) attemptReason() *tasks.Wait {
	shown := t.shownAttempt()

	switch attempts := t.attemptsText(); {
	case t.extra != nil && t.extra.waitsForRoom:
		return &tasks.Wait{Code: tasks.WaitFiles, Host: t.run.m.hostName()}
	case attempts != "":
		return &tasks.Wait{Code: tasks.WaitAttempts, Detail: attempts}
	case shown == nil || shown.hasRun():
		return nil
	case shown.preparation() != nil:
		return &tasks.Wait{Code: tasks.WaitPreparation, Detail: shown.preparationText()}
	case t.phase == life.Running:
		return nil
	}
	return t.workerReason()
}

// workerReason returns why t hasn't started on the worker to which it is assigned.
func (t *task) workerReason() *tasks.Wait {
	if t.lacksRoomForAttempt() {
		return &tasks.Wait{Code: tasks.WaitAgent, Detail: t.run.m.room.refusal.Error()}
	}

	w := t.worker()
	if w.link == nil {
		return &tasks.Wait{Code: tasks.WaitWorkerUnreached, Worker: w.Info.Name, Detail: t.restoredText()}
	}

	return t.run.m.sched.QueueWait(&t.Task, &w.Worker)
}

// diskReasonLocked returns a reason for waiting if r is paused because one of its tasks has no disk
// space for its files. Otherwise it returns nil.
func (r *Run) diskReasonLocked() *tasks.Wait {
	if r.extra == nil || r.extra.noRoom == 0 {
		return nil
	}
	return &tasks.Wait{Code: tasks.WaitDisk}
}

// boundReason returns why t hasn't been assigned to the only worker that may run it.
func (t *task) boundReason() *tasks.Wait {
	w := t.bound()
	wait := &tasks.Wait{Worker: w.Info.Name, Bound: true}
	switch {
	case !w.Listed:
		wait.Code = tasks.WaitWorkerAway
	case w.Draining:
		wait.Code = tasks.WaitWorkerDraining
	case !w.Admits(t.Class):
		wait.Code = tasks.WaitWorkerUnavailable
	case !w.unreachableSince.IsZero():
		wait.Code = tasks.WaitWorkerUnreached
	default:
		return t.run.m.sched.BoundWait(&t.Task)
	}
	return wait
}

// waitText returns why t is waiting as a sentence, or "".
func (t *task) waitText() string { return wording.Wait(t.waitReason(nil)) }

// setWait sets r.Wait to wait, which may be nil, and r.Waits to the corresponding sentence.
func setWait(r *tasks.Result, wait *tasks.Wait) {
	r.Wait = wait
	r.Waits = wording.Wait(wait)
}

// slotsHeldBy returns a suffix for waitText that lists the two other runs with the most tasks on
// the workers that match t. If short isn't nil, only the tasks that use that resource count. It
// returns "" if there are none.
func (t *task) slotsHeldBy(short *tasks.ResourceUse) string {
	m := t.run.m
	held := map[*Run]int{}
	for _, w := range m.sched.Matching(t.Class) {
		for o := range tasksOf(w.Tasks()) {
			isInTheWay := short == nil || o.Class.Reserves(short.Name)
			if isInTheWay && o.run != t.run && !o.run.Options.Ephemeral {
				held[o.run]++
			}
		}
	}

	runs := slices.SortedFunc(maps.Keys(held), func(a, b *Run) int { return cmp.Or(held[b]-held[a], a.id.Compare(b.id)) })
	var parts []string
	for _, r := range runs[:min(len(runs), 2)] {
		parts = append(parts, fmt.Sprintf("%d %s of %s", held[r], phrase.Plural(held[r], "task", "tasks"), cmp.Or(r.Options.Name, r.id.Short())))
	}

	if len(parts) == 0 {
		return ""
	}
	return " (running there: " + strings.Join(parts, ", ") + ")"
}
