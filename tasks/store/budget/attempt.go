package budget

import (
	"context"
	"time"
)

// Attempt is a running attempt of a task, as the budget sees it.
type Attempt struct {
	// constant
	b           *Budget
	run         *run // nil unless further tasks of its run may follow
	began       time.Time
	freedBefore int64

	// guarded by Budget.mu
	releases []func() // see ReleaseAfterRun
	sawFull  bool     // see NoteFailure
}

type attemptKey struct{}

// Begin notes the start of an attempt, and returns the context for its runner. id is zero unless further tasks of the
// run may follow. The caller must call End. b must not be nil.
func (b *Budget) Begin(ctx context.Context, id RunID) (context.Context, *Attempt) {
	a := &Attempt{b: b, began: time.Now(), freedBefore: b.freed.Load()}

	b.mu.Lock()
	defer b.mu.Unlock()

	b.running++
	b.startWatchLocked()
	if id != (RunID{}) {
		a.run = b.joinLocked(id, a)
	}
	return context.WithValue(ctx, attemptKey{}, a), a
}

func attemptOf(ctx context.Context) *Attempt {
	a, _ := ctx.Value(attemptKey{}).(*Attempt)
	return a
}

// End notes that the runner has returned.
func (a *Attempt) End() {
	a.b.mu.Lock()
	a.b.running--
	releases := a.leaveRunLocked()
	a.b.mu.Unlock()

	callAll(releases)
}
