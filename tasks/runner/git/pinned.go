package git

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/dircache"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// PinnedKey is the task metadata key that a submitter sets when it has replaced a branch or tag
// with its commit id. The task then expects up-to-date refs, even though the commit itself may need
// no fetch. The value is a digest of the refs that the submitter saw.
const PinnedKey = taskmeta.GitRefs

// runUpdates remembers the runs for which a mirror was updated.
type runUpdates struct {
	mu    sync.Mutex // guards byRun
	byRun map[cloneKey]*runUpdate
}

type runUpdate struct {
	turn chan struct{} // a lock for the fields below; full while held

	done    bool
	outcome tasks.Outcome
}

func (u *runUpdates) lookUp(key cloneKey) *runUpdate {
	u.mu.Lock()
	defer u.mu.Unlock()

	if update := u.byRun[key]; update != nil {
		return update
	}
	if u.byRun == nil || len(u.byRun) >= maxRemembered {
		u.byRun = map[cloneKey]*runUpdate{}
	}

	update := &runUpdate{turn: make(chan struct{}, 1)}
	u.byRun[key] = update
	return update
}

// updateForRun updates the mirror for a task with PinnedKey, once for all tasks of its run. A
// failure only causes a warning, because the worker may already have the commit.
func (r *Runner) updateForRun(ctx context.Context, a *execution.Attempt, url string) {
	update := r.updates.lookUp(keyOf(a))
	select {
	case update.turn <- struct{}{}:
	case <-ctx.Done():
		return
	}

	if !update.done {
		update.outcome = r.withMirrors(ctx, a, func(j *job) error { return j.updateExisting(url) })
		update.done = ctx.Err() == nil
		r.refs.forget(url)
	}
	out := update.outcome
	<-update.turn

	if out.Code != tasks.OK && ctx.Err() == nil {
		noteOldRefs(a, &out)
	}
}

// updateExisting updates the mirror of a URL, if there is one. Otherwise the first use makes it.
func (j *job) updateExisting(url string) error {
	m, err := j.holdMirror(url)
	if err != nil || !m.exists() {
		return err
	}

	update := func() error { return j.update(m) }
	err = j.r.mirrors.WithRoom(j.ctx, func() error { return m.hold.Change(j.ctx, update) })

	failed, gitFailed := errors.AsType[*gitError](err)
	switch {
	case errors.Is(err, dircache.ErrDamaged): // the next use replaces it
		return nil
	case gitFailed:
		return failed.explain(url)
	}
	return err
}

// noteOldRefs tells the user of an attempt why its branches and tags may be outdated.
func noteOldRefs(a *execution.Attempt, failure *tasks.Outcome) {
	warnOfEarlierFetch(a, "branches and tags", failure.Text)
}

// warnOfEarlierFetch writes to the task's standard error that refs may be outdated, and why. The command line prints that stream
// as it is, so the labels and line breaks are added here.
func warnOfEarlierFetch(a *execution.Attempt, refs, reason string) {
	reason = strings.ReplaceAll(reason, "; hint: ", "\nscagent: hint: ")
	fmt.Fprintf(a.Stderr, "scagent: warning: using %s from an earlier fetch\nscagent: note: %s\n", refs, reason)
}
