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
	atEnd    []func() // see ReleaseAtEnd
	ended    bool
	sawFull  bool // see NoteFailure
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

// ReleaseAtEnd calls release when the attempt of ctx has ended, and not earlier for a full disk. Without an attempt,
// it calls release at once.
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
