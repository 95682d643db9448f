package budget

import (
	"context"
	"time"
)

// Attempt is the budget's record of one running execution of a task.
type Attempt struct {
	// constant
	b           *Budget
	run         *run // nil unless more tasks of the same job may follow
	began       time.Time
	freedBefore int64

	// guarded by Budget.mu
	releases []func() // added by ReleaseAfterRun
	atEnd    []func() // added by ReleaseAtEnd
	ended    bool
	sawFull  bool // NoteFailure found the disk full
}

type attemptKey struct{}

// Begin records the start of an attempt, and returns the context to pass to its runner. id
// identifies the task's run (job) if more of its tasks may follow, and is zero otherwise. The
// caller must call End. b must not be nil.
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

// ReleaseAtEnd calls release when the attempt in ctx ends. Even a full disk doesn't make that
// happen earlier. If ctx has no attempt, it calls release at once.
func ReleaseAtEnd(ctx context.Context, release func()) {
	a := attemptOf(ctx)
	if a == nil {
		release()
		return
	}

	a.b.mu.Lock()
	ended := a.ended
	if !ended {
		a.atEnd = append(a.atEnd, release)
	}
	a.b.mu.Unlock()

	if ended {
		release()
	}
}

// End notes that the runner has returned.
func (a *Attempt) End() {
	a.b.mu.Lock()
	a.b.running--
	a.ended = true
	releases := append(a.leaveRunLocked(), a.atEnd...)
	a.b.mu.Unlock()

	callAll(releases)
}
