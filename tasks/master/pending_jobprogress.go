package master

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/idset"
)

// A run may wait for thousands of jobs, and its record lists them all. Rewriting that record
// whenever one of them ends would be too expensive, so the writes are batched.
const (
	// promptSaves is how many times a run writes its record without delay, at evenly spaced points
	// in its list of jobs.
	promptSaves = 16
	// Other progress is written after a delay of saveDelayPerJob times the number of jobs, but at
	// least minSaveDelay.
	saveDelayPerJob = 5 * time.Millisecond
	minSaveDelay    = time.Second
)

// awaited tracks the jobs that a pending run is waiting for. Master.mu guards it.
type awaited struct {
	st *start

	mustSucceed idset.Set
	givesFiles  idset.Set
	met         idset.Set // jobs that it no longer waits for, as in start.Met
	count       int       // total number of jobs

	unsaved int         // number of jobs in met that aren't in the journal yet
	timer   *time.Timer // saves those jobs; nil if there are none
}

func (st *start) newAwaitedLocked(count int) *awaited {
	when := st.run.Options.Start
	return &awaited{
		st:          st,
		mustSucceed: idset.Of(when.After),
		givesFiles:  idset.Of(when.Files),
		met:         idset.Of(st.Met),
		count:       count,
	}
}

// meetLocked records that the run no longer waits for a job.
func (a *awaited) meetLocked(id tasks.ID) {
	a.met[id] = true
	a.st.Met = append(a.st.Met, id)
	a.unsaved++

	switch {
	case a.unsaved*promptSaves >= a.count:
		a.saveLocked()
	case a.timer == nil:
		delay := max(minSaveDelay, time.Duration(a.count)*saveDelayPerJob)
		a.timer = a.st.run.m.after(delay, a.saveLocked)
	}
}

// saveLocked writes the record of the run if the journal lacks some progress.
func (a *awaited) saveLocked() {
	if a.timer != nil {
		a.timer.Stop()
		a.timer = nil
	}

	if a.unsaved > 0 {
		a.unsaved = 0
		a.st.saveLocked()
	}
}

// taskBells has a separate bell for each open task that a run is waiting for. With only the bell of
// the task's run, every task that ends would wake the waiters of all others. Master.mu guards it.
type taskBells map[tasks.ID]*bell

func (b taskBells) of(id tasks.ID) *bell {
	if b[id] == nil {
		b[id] = &bell{}
	}
	return b[id]
}

func (b taskBells) ring(id tasks.ID) {
	if waiting := b[id]; waiting != nil {
		waiting.ring()
		delete(b, id)
	}
}

func (b taskBells) ringAll() {
	for id := range b {
		b.ring(id)
	}
}
