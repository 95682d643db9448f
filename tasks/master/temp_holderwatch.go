package master

import (
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/rounds"
	"github.com/scagent/scagent/tasks/wire"
)

// holderWatch checks whether lost temporary files come back while a round is recreating them. It
// polls the workers that stored the files, called holders, until each has answered. If a task's
// files are back, it cancels the task, and the job keeps its earlier result.
//
// It also blocks tasks from starting on a holder that hasn't been asked yet, because they might
// overwrite intact files with different contents. Master.mu guards it.
type holderWatch struct {
	run *Run // constant

	// silent maps each holder that hasn't answered to its link at the time it was last asked. It is
	// nil until the holders are known.
	silent  map[string]*wire.Link
	blocked map[*task]bool
}

func (hw *holderWatch) add(t *task)    { hw.blocked[t] = true }
func (hw *holderWatch) remove(t *task) { delete(hw.blocked, t) }
func (hw *holderWatch) reason(*task) *tasks.Wait {
	return rounds.CheckingWait(hw.run.Options.Round.Job)
}

// watchHoldersLocked starts a holderWatch for a new or restored run, if the run recreates lost
// temporary files.
func (r *Run) watchHoldersLocked() {
	if !rounds.IsRemake(r.Options) || r.m.cfg.TempFiles == nil || r.m.closed {
		return
	}

	hw := &holderWatch{run: r, blocked: map[*task]bool{}}
	r.allocExtraLocked().holderWatch = hw
	r.m.wg.Go(hw.begin)
}

// blockingWatch returns the holderWatch that must ask the worker of t before t may start there, or
// nil.
func (t *task) blockingWatch() *holderWatch {
	if t.run.extra == nil || t.run.extra.holderWatch == nil {
		return nil
	}

	hw := t.run.extra.holderWatch
	asked, isSilent := hw.silent[t.Worker.ID]
	hasReturned := isSilent && asked != ownerOf(t.Worker).link
	if hw.silent == nil || hasReturned {
		return hw
	}
	return nil
}

// begin starts a goroutine for each holder.
func (hw *holderWatch) begin() {
	m := hw.run.m

	var byHolder map[string][]rounds.Repetition
	if j, err := hw.run.wholeJob(); err == nil { // otherwise all tasks run
		byHolder = j.view.Repetitions(hw.run.id)
	}

	m.mu.Lock()
	defer m.scheduleAndUnlock()

	if m.closed {
		return
	}

	hw.silent = map[string]*wire.Link{}
	for holder, repetitions := range byHolder {
		hw.silent[holder] = nil
		m.wg.Go(func() { hw.watch(holder, repetitions) })
	}
	hw.releaseLocked()
}

// watch polls a holder until it answers or the run ends. It cancels the tasks whose files the
// holder still has.
func (hw *holderWatch) watch(holder string, repetitions []rounds.Repetition) {
	m := hw.run.m
	for !hw.run.hasEnded() {
		link := hw.linkTo(holder)
		needless, answered := m.remaker.Needless(m.ctx, holder, repetitions)
		for _, id := range needless {
			m.CancelAs(rounds.Withdrawer, id, tasks.StopCancel) // after an error, the task runs
		}

		hw.noteQuestion(holder, link, answered)
		if answered {
			return
		}
		if err := m.sleep(m.ctx, nil, askInterval); err != nil {
			return
		}
	}
}

func (hw *holderWatch) linkTo(holder string) *wire.Link {
	m := hw.run.m
	m.mu.Lock()
	defer m.mu.Unlock()

	if w := m.roster.workers[holder]; w != nil {
		return w.link
	}
	return nil
}

// noteQuestion records that holder was asked while link was its link, and requeues the blocked
// tasks.
func (hw *holderWatch) noteQuestion(holder string, link *wire.Link, answered bool) {
	m := hw.run.m
	m.mu.Lock()
	defer m.scheduleAndUnlock()

	if m.closed {
		return
	}

	if answered {
		delete(hw.silent, holder)
	} else {
		hw.silent[holder] = link
	}
	hw.releaseLocked()
}

func (hw *holderWatch) releaseLocked() {
	for _, t := range slices.SortedFunc(maps.Keys(hw.blocked), compareTasks) {
		t.requeue()
	}
}
