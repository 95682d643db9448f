package process

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// How often the memory of a program is read: soon after the start, then less often.
const (
	firstSampleDelay    = 2 * time.Millisecond
	youngSampleInterval = 100 * time.Millisecond
	maxSampleInterval   = time.Second
)

// nextSampleInterval returns the time until the next sample. It grows quickly up to youngSampleInterval, and
// then with the age of the program.
func nextSampleInterval(last time.Duration) time.Duration {
	if last < youngSampleInterval {
		return min(4*last, youngSampleInterval)
	}
	return min(last+last/4, maxSampleInterval)
}

// memory finds the peak memory of a program. The value that the kernel reports includes the
// moment between fork and exec, when the process had the agent's memory. So the kernel's value is
// right only if it is above the agent's own peak. Otherwise memory returns the largest value that
// it has read while the program ran.
type memory struct {
	agent       int64 // peak of the agent at the start, in KiB
	largest     int64 // in KiB
	sampleTimer *time.Timer
	interval    time.Duration
	began       time.Time
	activity    activity

	ofAll atomic.Pointer[Peak] // samples all processes together; nil if the program is short or has no marks
}

// begin starts the timer when the program has started.
func (m *memory) begin() {
	var ru unix.Rusage
	if unix.Getrusage(unix.RUSAGE_SELF, &ru) == nil {
		m.agent = int64(ru.Maxrss) // an int32 on 32 bits
	}

	m.began = time.Now()
	m.interval = firstSampleDelay
	m.sampleTimer = time.NewTimer(m.interval)
}

// timer returns the channel of the timer for sample.
func (m *memory) timer() <-chan time.Time {
	if m.sampleTimer == nil {
		return nil
	}
	return m.sampleTimer.C
}

// sample reads the memory of the program, and sets the timer for the next call.
func (m *memory) sample(pid int, marks []string) {
	before := m.largest
	if hasRun := m.activity.update(pid); hasRun {
		m.largest = max(m.largest, statusNumber(pid, "VmHWM:"))
	}

	m.interval = nextSampleInterval(m.interval)
	m.sampleTimer.Reset(max(m.interval, sharedPause(before, m.largest, time.Since(m.began))))

	isShort := m.interval < youngSampleInterval
	if !isShort && m.ofAll.Load() == nil && len(marks) > 0 {
		m.ofAll.Store(WatchPeak(marks))
	}
}

// peak returns the peak in bytes, given the value that the kernel reports in KiB; 0 if it is
// not known.
func (m *memory) peak(reported int64) int64 {
	if reported > m.agent {
		return reported << 10
	}
	return m.largest << 10
}

// limitMemory limits the total memory of the processes in g. It has no effect if bytes is 0, or if
// g lacks the memory controller.
func (g *cgroup) limitMemory(bytes int64) {
	if g == nil || bytes == 0 {
		return
	}

	g.spent = true
	os.WriteFile(g.path+"/memory.max", strconv.AppendInt(nil, bytes, 10), 0)
	os.WriteFile(g.path+"/memory.swap.max", []byte("0"), 0)
}

var outOfMemory = text.MustCompile(`(?m)^oom_kill [1-9]`)

// noteOutOfMemory sets ex.OutOfMemory if the program failed and the kernel has killed processes in
// g for lack of memory.
func (g *cgroup) noteOutOfMemory(ex *Exit, limit int64) {
	succeeded := ex.Status == 0 && ex.Signal == ""
	if g == nil || ex.Stopped != 0 || succeeded {
		return
	}
	if events, _ := os.ReadFile(g.path + "/memory.events"); !outOfMemory.Match(events) {
		return
	}

	g.spent = true                               // don't reuse it, because its counters can't be reset
	b, _ := os.ReadFile(g.path + "/memory.peak") // older kernels do not have it
	peak, _ := strconv.ParseInt(strings.TrimSpace(string(b)), 10, 64)
	peak = cmp.Or(peak, ex.MaxRSS, limit)
	size := func(n int64) string { return tasks.Resources{tasks.Memory: n}.Amount(tasks.Memory) }

	if limit > 0 { // g's peak may come from an earlier program, so cap it at the limit
		ex.OutOfMemory = fmt.Sprintf("its limit is %s and it peaked at %s; hint: raise the limit, for example with -need memory=%s", size(limit), size(min(peak, limit)), size(2*limit))
	} else {
		ex.OutOfMemory = fmt.Sprintf("it peaked at %s with no limit set; hint: reserve memory, for example with -need memory=%s", size(peak), size(2*peak))
	}
}
