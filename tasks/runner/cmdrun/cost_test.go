//go:build linux && !race

package cmdrun_test

import (
	"io"
	"math"
	"runtime"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/runner/cmdrun"
	"github.com/scagent/scagent/test/harness/suite"
)

// The cheapest of many runs counts, because the runner also examines the processes that other programs start meanwhile.
// The limits include the log of opened files that `go test` keeps without -count.
func TestCommandStaysWithinItsAllocations(t *testing.T) {
	suite.LimitsAllocations(t)

	const maxAllocations, maxBytes = 150, 8400

	t.Setenv("PATH", "/none/1:/none/2:/none/3:/none/4:/none/5:/none/6:/none/7:/none/8:/bin")
	r := cmdrun.New(workdir.Config{Root: t.TempDir()})

	var allocations, bytes uint64 = math.MaxUint64, math.MaxUint64
	for range 3000 {
		a := execution.Attempt{Task: &tasks.Task{Argv: []string{"true"}}, ID: newID(), N: 1, Stdout: io.Discard, Stderr: io.Discard}

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		out := r.Run(t.Context(), &a)
		runtime.ReadMemStats(&after)
		if out.Code != tasks.OK {
			t.Fatal(out)
		}

		allocations = min(allocations, after.Mallocs-before.Mallocs)
		bytes = min(bytes, after.TotalAlloc-before.TotalAlloc)
		if allocations <= maxAllocations && bytes <= maxBytes {
			return
		}
	}
	t.Errorf("a command takes %d allocations with %d bytes; want at most %d with %d", allocations, bytes, maxAllocations, maxBytes)
}
