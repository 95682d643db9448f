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

// Peak samples the memory of all processes of a program, to find its peak. It measures only on
// Linux.
type Peak struct {
	marks    []string
	began    time.Time
	activity activity // belongs to sample

	mu    sync.Mutex  // guards the fields below; it is not held during a sample
	timer *time.Timer // nil after Stop
	peaks Peaks
}

// Peaks are the highest memory figures that a Peak has sampled, in bytes. Both are 0 if no sample
// found more than one process.
type Peaks struct {
	Sum     int64 // all processes together
	Process int64 // the largest single process
}

// WatchPeak begins to sample the programs with the given Spec.Marks. The caller calls Stop.
func WatchPeak(marks []string) *Peak {
	watchedPrograms.Add(1)

	p := &Peak{marks: marks, began: time.Now()}
	p.mu.Lock()
	defer p.mu.Unlock()

	p.timer = time.AfterFunc(minPeakInterval, p.sample)
	return p
}

// sample takes one sample and schedules the next. It never runs concurrently with itself, and
// nothing else changes p.peaks, so it may read p.peaks without the lock.
func (p *Peak) sample() {
	var now Peaks
	pause := pauseAfter(func() { now = memoryAbove(p.peaks.Sum, p.marks, &p.activity) })

	p.mu.Lock()
	defer p.mu.Unlock()

	pause = max(pause, sharedPause(p.peaks.Sum, now.Sum, time.Since(p.began)))
	p.peaks.Sum = max(p.peaks.Sum, now.Sum)
	p.peaks.Process = max(p.peaks.Process, now.Process)
	if p.timer != nil {
		p.timer.Reset(max(pause, minPeakInterval))
	}
}

// pauseAfter calls sample, and returns how long to pause before the next one. The pause is
// proportional to the CPU time of the sample, so waiting for a busy processor doesn't lengthen it.
func pauseAfter(sample func()) time.Duration {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	before := threadCPUTime()
	sample()
	used := threadCPUTime() - before

	return min(peakPauseFactor*used, maxPeakInterval)
}

// Stop ends the sampling.
func (p *Peak) Stop() Peaks {
	p.mu.Lock()
	defer p.mu.Unlock()

	watchedPrograms.Add(-1)
	p.timer.Stop()
	p.timer = nil
	return p.peaks
}

// CostOfPeak converts Peaks.Sum into the Cost of an outcome. It returns nil for 0.
func CostOfPeak(bytes int64) *tasks.Cost {
	if bytes == 0 {
		return nil
	}
	return &tasks.Cost{MemoryBytes: bytes}
}
