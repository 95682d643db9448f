package doctor

import (
	"cmp"
	"context"
	"time"

	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/exec/fitness"
)

const (
	// roomEvery is how often the agent checks the free disk space, and tryEvery how often
	// it starts a test program while tasks cannot start.
	roomEvery = 5 * time.Second
	tryEvery  = 30 * time.Second
	// cacheStep is how many bytes of cached inputs are removed at each regular check of a full disk.
	cacheStep = 256 << 20
)

// roomPauses are the delays between extra checks of a full disk after a task has ended, because its
// files are about to be removed.
var roomPauses = backoff.Pauses{First: 20 * time.Millisecond, Max: roomEvery}

// WatchFitness marks the worker as unavailable whenever this host can't run tasks. Otherwise the
// worker would fail each task at once, and be given the next one. It runs until ctx ends, and calls
// shrink to remove cached contents when the disk is full.
//
// It checks the free disk space, and also starts a test program. Because many hosts may start at
// once, that program first runs a few seconds after the agent starts, or earlier if a task fails to
// start.
func (h *Health) WatchFitness(ctx context.Context, beat Beat, shrink func(bytes int64) int64) {
	w := fitnessWatch{
		checkRoom: func(was string) string { return fitness.Room(&h.Fitness, was) },
		tryTask:   func() string { return fitness.Try(ctx, &h.Fitness) },
		shrink:    shrink,
		announce:  h.SetUnfit,
		beat:      beat,
		unable:    h.unable,
		turned:    h.turned,
	}
	w.run(ctx)
}

// fitnessWatch is the state of WatchFitness.
type fitnessWatch struct {
	checkRoom func(was string) string
	tryTask   func() string
	shrink    func(bytes int64) int64
	announce  func(unfit string)
	beat      Beat
	unable    wake.Signal
	turned    wake.Signal

	room     string // the last result of checkRoom
	tried    string // the last result of tryTask
	triedAt  time.Time
	shrunkAt time.Time
	pause    time.Duration // the delay before the next early check; 0 if none is due
}

func (w *fitnessWatch) run(ctx context.Context) {
	for isFirst := true; ; isFirst = false {
		w.check(isFirst)
		if ctx.Err() != nil {
			return
		}

		w.announce(cmp.Or(w.room, w.tried))
		if !w.wait(ctx) {
			return
		}
	}
}

func (w *fitnessWatch) check(isFirst bool) {
	w.room = w.checkRoom(w.room)
	if w.room == fitness.DiskFull && time.Since(w.shrunkAt) >= roomEvery/2 {
		w.shrink(cacheStep)
		w.shrunkAt = time.Now()
	}

	firstIsDue := w.triedAt.IsZero() && !isFirst
	retryIsDue := w.tried != fitness.Fit && time.Since(w.triedAt) >= tryEvery
	mayHaveRoomAgain := w.tried == fitness.DiskFull && w.room == fitness.Fit
	if firstIsDue || retryIsDue || mayHaveRoomAgain {
		w.try()
	}
}

func (w *fitnessWatch) try() {
	w.tried = w.tryTask()
	w.triedAt = time.Now()
}

// wait blocks until the next check is due. It returns false if ctx ends first.
func (w *fitnessWatch) wait(ctx context.Context) bool {
	var turned wake.Signal
	var early <-chan time.Time

	// A task that filled the disk frees the space when it ends. Check again soon after, so that the
	// next task needn't wait for the regular check.
	if lacksRoom := w.room != fitness.Fit || w.tried == fitness.DiskFull; lacksRoom {
		turned = w.turned
		if w.pause > 0 && w.pause < roomEvery {
			early = time.After(w.pause)
		}
	}

	select {
	case <-w.beat(roomEvery):
	case <-turned:
		w.pause = roomPauses.First
	case <-early:
		w.pause = roomPauses.Next(w.pause)
	case <-w.unable:
		if time.Since(w.triedAt) >= time.Second {
			w.try()
		}
	case <-ctx.Done():
		return false
	}
	return true
}
