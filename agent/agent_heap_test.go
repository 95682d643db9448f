package agent

import (
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"testing"
)

// The next collection starts when the garbage is as large as the live heap and the ballast
// together.
func TestTuneHeapDelaysCollections(t *testing.T) {
	// The ballast stays for the life of a process, and other tests change the live heap.
	const isChild = "SCAGENT_TEST_NEW_HEAP"
	if os.Getenv(isChild) == "" {
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), isChild+"=1")
		if output, err := child.CombinedOutput(); err != nil {
			t.Errorf("in a new process: %v\n%s", err, output)
		}
		return
	}

	// The suite makes collections rare.
	debug.SetGCPercent(100)

	TuneHeap()
	TuneHeap() // the second call has no effect

	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	if m.NextGC < 2*ballastBytes || m.NextGC > 4*ballastBytes {
		t.Errorf("the heap is collected at %d bytes, want twice %d and some more", m.NextGC, ballastBytes)
	}
}
