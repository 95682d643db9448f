package worker

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
)

const (
	// firstReportDelay is how long an attempt waits for inputs before the master is told. Shorter
	// waits cause no messages.
	firstReportDelay = 250 * time.Millisecond
	// reportInterval is the time between further reports.
	reportInterval = time.Second
	// maxInputGap is the longest pause between two waits for inputs that are still reported as one
	// step.
	maxInputGap = 200 * time.Millisecond
	// maxEstimate bounds the estimated time for the rest of the inputs.
	maxEstimate = 1000 * time.Hour
)

// receipt tracks a series of waits by a runner for inputs that aren't cached. The master sees the
// series as one step. The worker cannot know which wait is the last, so the attempt's timeout
// restarts after each one. Worker.mu guards it.
type receipt struct {
	began time.Time
	waits int         // calls of Open that have not returned
	shown bool        // a report was sent to the master
	tick  *time.Timer // calls reportProgress
	gap   *time.Timer // calls endAfterGap; nil during the first wait

	missing    map[string]int64 // the sizes of the inputs that the runner has not got, by hash
	totalBytes int64

	first  sample // the baseline for the speed; its bytes may be from an earlier download, and don't count
	latest sample // the last sample that showed progress
}

// sample records how many bytes had been downloaded at a given time.
type sample struct {
	at    time.Time
	bytes int64
}

// fetch opens the blob c for attempt a, downloading it if necessary. The time spent on the download
// is part of the attempt's preparation.
func (w *Worker) fetch(ctx context.Context, a *attempt, c *tasks.Content) (io.ReadCloser, error) {
	p := a.preparation // constant while the runner runs
	if p == nil || !w.lacks(c) {
		return w.cfg.Open(ctx, a.master, c, kinOf(a.task, c))
	}

	r := p.beginWait(c)
	w.gatherTemp(ctx, a, c)
	content, err := w.cfg.Open(ctx, a.master, c, kinOf(a.task, c))
	p.endWait(r, c)

	if err == nil && ctx.Err() != nil { // the task may have moved at the last moment
		content.Close()
		return nil, context.Cause(ctx)
	}
	return content, err
}

// lacks reports whether c is a file that has to be downloaded.
func (w *Worker) lacks(c *tasks.Content) bool {
	return w.cfg.Cache != nil && c.Size != execution.StreamSize && !w.cfg.Cache.Has(c.Blob)
}

// beginWait suspends the timeout while c is downloaded, and returns the receipt that tracks the
// wait. It returns nil if the download is part of one of the runner's steps.
func (p *preparation) beginWait(c *tasks.Content) *receipt {
	w := p.a.w
	w.mu.Lock()
	defer w.mu.Unlock()

	if p.finished || p.belongsToStepLocked(c) { // a shared setup may outlast the attempt that began it
		return nil
	}

	if p.receipt == nil {
		p.receipt = p.newReceiptLocked()
	}
	p.receipt.expect(c)
	p.receipt.waits++
	p.haltClockLocked()
	return p.receipt
}

// belongsToStepLocked reports whether the runner needs c for its current step, as with an image
// layer, rather than as an input.
func (p *preparation) belongsToStepLocked(c *tasks.Content) bool {
	if p.step == "" || p.receipt != nil {
		return false
	}
	return !slices.ContainsFunc(inputsOf(p.a.task), func(input tasks.Content) bool { return input.Blob == c.Blob })
}

func (p *preparation) newReceiptLocked() *receipt {
	r := &receipt{began: time.Now(), missing: map[string]int64{}}
	r.tick = time.AfterFunc(firstReportDelay, func() { p.reportProgress(r) })

	for _, c := range inputsOf(p.a.task) {
		if !p.received[c.Blob] && p.a.w.lacks(&c) {
			r.expect(&c)
		}
	}
	return r
}

func (r *receipt) expect(c *tasks.Content) {
	if _, known := r.missing[c.Blob]; !known {
		r.missing[c.Blob] = c.Size
		r.totalBytes += c.Size
	}
}

// endWait records that the download of c has ended. r is the result of beginWait, and may be nil.
func (p *preparation) endWait(r *receipt, c *tasks.Content) {
	p.a.w.mu.Lock()
	defer p.a.w.mu.Unlock()

	if p.received == nil {
		p.received = map[string]bool{}
	}
	p.received[c.Blob] = true
	if r == nil || r != p.receipt {
		return
	}

	delete(r.missing, c.Blob)
	r.waits--
	if r.waits > 0 {
		return
	}

	if p.step == "" {
		p.since = time.Now()
		p.startClockLocked()
	}

	switch {
	case len(r.missing) == 0:
		p.endReceiptLocked()
	case r.gap == nil:
		r.gap = time.AfterFunc(maxInputGap, func() { p.endAfterGap(r) })
	default:
		r.gap.Reset(maxInputGap)
	}
}

// endAfterGap ends r if the runner has not asked for another missing input. The others may have arrived meanwhile.
func (p *preparation) endAfterGap(r *receipt) {
	p.a.w.mu.Lock()
	defer p.a.w.mu.Unlock()

	if r == p.receipt && r.waits == 0 {
		p.endReceiptLocked()
	}
}

func (p *preparation) endReceiptLocked() {
	shown := p.receipt.shown
	p.dropReceiptLocked()
	if shown && p.a.stop.cause != byMove { // the master needs the step for the move
		p.sendLocked(p.a.link)
	}
}

// dropReceiptLocked ends the receipt, if there is one, without a report.
func (p *preparation) dropReceiptLocked() {
	r := p.receipt
	if r == nil {
		return
	}

	p.receipt = nil
	r.tick.Stop()
	if r.gap != nil {
		r.gap.Stop()
	}
}

// reportProgress sends the progress of r to the master, and repeats that until r has ended.
func (p *preparation) reportProgress(r *receipt) {
	w := p.a.w
	w.mu.Lock()
	missing := maps.Clone(r.missing)
	arrived := r.totalBytes
	w.mu.Unlock()

	for hash, size := range missing { // without the lock, because Arrived reads the disk
		if !w.cfg.Cache.Has(hash) {
			arrived -= max(0, size-w.cfg.Cache.Arrived(hash))
		}
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if r != p.receipt {
		return
	}

	r.note(sample{time.Now(), arrived})
	p.sendLocked(p.a.link)
	r.tick.Reset(reportInterval)
}

func (r *receipt) note(s sample) {
	if r.first.bytes == 0 {
		r.first = s
	}
	if s.bytes > r.latest.bytes {
		r.latest = s
	}
}

// timeLeft estimates how long the remaining inputs will take. A stalled transfer is assumed to stay
// stalled for as long again.
func (r *receipt) timeLeft() time.Duration {
	if r.latest.bytes == 0 {
		return time.Since(r.began)
	}

	standstill := time.Since(r.latest.at)
	gained := r.latest.bytes - r.first.bytes
	if gained == 0 {
		return standstill
	}

	perByte := float64(r.latest.at.Sub(r.first.at)) / float64(gained)
	rest := perByte * float64(r.totalBytes-r.latest.bytes)
	return standstill + time.Duration(min(rest, float64(maxEstimate)))
}

func (r *receipt) describeLocked() wire.Preparation {
	return wire.Preparation{
		Step: fmt.Sprintf("receives inputs, %.1f of %.1f MB", float64(r.latest.bytes)/1e6, float64(r.totalBytes)/1e6),
		Age:  time.Since(r.began),
		Prospect: wire.Prospect{
			Phase:        tasks.PhaseInputs,
			ArrivedBytes: r.latest.bytes,
			TotalBytes:   r.totalBytes,
			Left:         r.timeLeft(),
		},
	}
}
