package worker

import (
	"cmp"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks/wire"
)

// A master knows only about its own tasks. So when its attempts have to wait, the worker tells it
// which owners are using the slots and the resources.

const (
	// firstHoldersDelay postpones the first report, so that short waits cause none.
	firstHoldersDelay = 200 * time.Millisecond
	holdersInterval   = time.Second
)

// holdersReport remembers which slot holders were last reported on a link.
type holdersReport struct {
	link    *wire.Link
	holders []wire.Holder
}

// watchHoldersLocked starts the periodic reports of who is using the slots and the resources.
// They stop when the queue is empty.
func (w *Worker) watchHoldersLocked() {
	if w.holdersTimer == nil && !w.closed {
		w.holdersTimer = time.AfterFunc(firstHoldersDelay, w.reportHolders)
	}
}

func (w *Worker) unwatchHoldersLocked() {
	if w.holdersTimer != nil {
		w.holdersTimer.Stop()
		w.holdersTimer = nil
	}
}

// reportHolders sends the list of owners that are using slots to each master that has queued
// attempts and hasn't seen the current list.
func (w *Worker) reportHolders() {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.reportReservationsLocked()
	if w.queue.len() == 0 {
		w.unwatchHoldersLocked()
		return
	}

	holders := w.holdersLocked()
	for _, l := range w.queue.lanes {
		link := l.waiting[0].link
		isCurrent := l.told.link == link && slices.Equal(l.told.holders, holders)
		if link != nil && !isCurrent {
			link.SendHolders(holders)
			l.told = holdersReport{link, holders}
		}
	}
	w.holdersTimer.Reset(holdersInterval)
}

// holdersLocked returns the owners whose attempts take slots, those with most slots first.
func (w *Worker) holdersLocked() (holders []wire.Holder) {
	slots := map[string]int{}
	for _, a := range w.attempts {
		hasSlots := a.phase != wire.Queued && a.phase != wire.Finished && a.slots > 0
		if hasSlots && a.task.Owner != "" {
			slots[a.task.Owner] += a.slots
		}
	}

	for owner, n := range slots {
		holders = append(holders, wire.Holder{Owner: owner, Slots: n})
	}
	slices.SortFunc(holders, func(a, b wire.Holder) int { return cmp.Or(b.Slots-a.Slots, cmp.Compare(a.Owner, b.Owner)) })
	return holders
}
