package process

import (
	"runtime"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
)

const (
	// minPeakInterval is the time until the first sample, and the least time between two.
	minPeakInterval = 500 * time.Millisecond
	maxPeakInterval = 30 * time.Second

	// peakPauseFactor makes the pause after a sample this many times as long as its processor time.
	peakPauseFactor = 200
)

// Peak samples the memory of all processes of a program. Only linux has figures.
type Peak struct {
	marks []string

	mu    sync.Mutex  // guards the fields below; it is not held during a sample
	timer *time.Timer // nil after Stop
	bytes int64
}

// WatchPeak begins to sample the programs with the given Spec.Marks. The caller calls Stop.
func WatchPeak(marks []string) *Peak {
	p := &Peak{marks: marks}
	p.mu.Lock()
	defer p.mu.Unlock()

	p.timer = time.AfterFunc(minPeakInterval, p.sample)
	return p
}

// sample never runs twice at once, and only it changes p.bytes.
func (p *Peak) sample() {
	var bytes int64
	pause := pauseAfter(func() { bytes = memoryAbove(p.bytes, p.marks) })

	p.mu.Lock()
	defer p.mu.Unlock()

	p.bytes = max(p.bytes, bytes)
	if p.timer != nil {
		p.timer.Reset(max(pause, minPeakInterval))
	}
}

// pauseAfter takes a sample, and returns the pause before the next. A wait for a busy processor does not prolong it.
func pauseAfter(sample func()) time.Duration {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	before := threadCPUTime()
	sample()
	used := threadCPUTime() - before

	return min(peakPauseFactor*used, maxPeakInterval)
}

// Stop returns the largest sample, or 0 if none had several processes.
func (p *Peak) Stop() (bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.timer.Stop()
	p.timer = nil
	return p.bytes
}

// CostOfPeak returns the Cost of an outcome for a result of Peak.Stop.
func CostOfPeak(bytes int64) *tasks.Cost {
	if bytes == 0 {
		return nil
	}
	return &tasks.Cost{MemoryBytes: bytes}
}
