package worker

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
)

// The output of a running setup has no flow control, so it is limited to feedBytes per
// feedInterval.
const (
	feedInterval = 500 * time.Millisecond
	feedBytes    = 8 << 10
)

// feedKey identifies a setup and a job that is waiting for it.
type feedKey struct {
	master string
	run    tasks.ID
	setup  uint32
}

// setupFeed sends the output of a setup to a job's master, once for all attempts of that job.
// Worker.mu guards it.
type setupFeed struct {
	read    func() tasks.SetupLog
	waiting []*attempt
	timer   *time.Timer // runs while attempts wait

	// What has been sent to the master so far.
	link   *wire.Link
	offset int64
	state  tasks.SetupState
}

// watchSetup forwards the output of a setup to the attempt's master until stop is called. It
// implements execution.Attempt.WatchSetup.
func (p *preparation) watchSetup(read func() tasks.SetupLog) (stop func()) {
	a, w := p.a, p.a.w
	key := feedKey{a.master, a.run, read().ID}

	w.mu.Lock()
	defer w.mu.Unlock()

	f := w.setupFeeds[key]
	if f == nil {
		f = &setupFeed{read: read}
		f.timer = time.AfterFunc(feedInterval, func() { w.continueFeed(f) })
		w.setupFeeds[key] = f
	}

	f.waiting = append(f.waiting, a)
	p.feeds = append(p.feeds, f)
	return func() { w.leaveFeed(key, a) }
}

// continueFeed sends the setup's new output, and schedules the next call if attempts are still
// waiting.
func (w *Worker) continueFeed(f *setupFeed) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if i := slices.IndexFunc(f.waiting, func(a *attempt) bool { return a.link != nil }); i >= 0 {
		f.sendLocked(f.waiting[i], feedBytes)
	}
	if len(f.waiting) > 0 {
		f.timer.Reset(feedInterval)
	}
}

// leaveFeed removes a from a feed. It first sends the remaining output, so that the master receives
// it before the result of a.
func (w *Worker) leaveFeed(key feedKey, a *attempt) {
	w.mu.Lock()
	defer w.mu.Unlock()

	f := w.setupFeeds[key]
	f.sendLocked(a, tasks.MaxSetupLogBytes)

	f.waiting = slices.DeleteFunc(f.waiting, func(other *attempt) bool { return other == a })
	if len(f.waiting) == 0 {
		f.timer.Stop()
		delete(w.setupFeeds, key)
	}
}

// resumeFeedsLocked repeats the output of the setups of a on its new link, because the master may have restarted.
func (a *attempt) resumeFeedsLocked() {
	if a.preparation == nil {
		return
	}
	for _, f := range a.preparation.feeds {
		f.sendLocked(a, tasks.MaxSetupLogBytes)
	}
}

// sendLocked sends up to maxBytes of the setup's output that haven't been sent on a's link yet.
func (f *setupFeed) sendLocked(a *attempt, maxBytes int) {
	if a.link == nil {
		return
	}
	if f.link != a.link {
		f.link = a.link
		f.offset = 0
	}

	part := f.read()
	part.Skip(f.offset)
	if len(part.Output) > maxBytes {
		part.Output = part.Output[:maxBytes]
		part.State = tasks.SetupStateRunning
	}

	hasNews := len(part.Output) > 0 || part.State != f.state
	if !hasNews || part.End() == 0 {
		return
	}

	f.link.SendSetupLog(a.key, part)
	f.offset = part.End()
	f.state = part.State
}
