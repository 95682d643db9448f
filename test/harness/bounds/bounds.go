// Package bounds limits the time and memory that a decoder may use for one input. Fuzz tests call
// it around the tested code.
package bounds

import (
	"fmt"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"
)

// Limits for one input. MaxInput is the maximum length in a fuzz test; it is low, so that the test
// can try many inputs. MaxCPU is processor time of the whole process. It detects endless loops, and
// work that grows faster than the input. MaxTime detects code that waits. It is long, because these
// tests also run on busy machines.
const (
	MaxInput = 64 << 10
	MaxAlloc = 64 << 20
	MaxCPU   = 10 * time.Second
	MaxTime  = 10 * time.Minute
)

// Input skips an input that is too long.
func Input[T ~string | ~[]byte](t *testing.T, in ...T) {
	t.Helper()
	n := 0
	for _, s := range in {
		n += len(s)
	}
	if n > MaxInput {
		t.Skipf("%d bytes, more than %d", n, MaxInput)
	}
}

// Check starts to measure one input. The returned function ends that:
//
//	defer bounds.Check(t)()
//
// The test fails if the input allocates more than MaxAlloc. More than MaxCPU or MaxTime causes a
// panic with all stacks, because nothing else could stop the code. Call Check outside of synctest
// bubbles, which have a clock of their own. The tested code may contain a bubble.
func Check(t testing.TB) (end func()) {
	stop := watch(t.Name(), MaxCPU)
	before := allocated()
	return func() {
		t.Helper()
		stop()
		if n := allocated() - before; n > MaxAlloc {
			t.Errorf("%d MiB were allocated, want at most %d", n>>20, MaxAlloc>>20)
		}
	}
}

// watch panics if more than maxCPU or MaxTime passes before the returned function is called.
func watch(name string, maxCPU time.Duration) (stop func()) {
	began, used := time.Now(), cpu()
	ended := make(chan struct{})
	var timer *time.Timer
	timer = time.AfterFunc(time.Hour, func() {
		if cpu()-used > maxCPU || time.Since(began) > MaxTime {
			debug.SetTraceback("all")
			panic(fmt.Sprintf("%s: one input has taken %v, %v of it on a processor; want at most %v and %v",
				name, time.Since(began), cpu()-used, MaxTime, maxCPU))
		}
		select {
		case <-ended:
		default:
			timer.Reset(time.Second)
		}
	})
	timer.Reset(time.Second) // only now does the function above see timer
	return func() {
		close(ended)
		timer.Stop()
	}
}

// allocated returns how many bytes this process has allocated since its start.
func allocated() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
