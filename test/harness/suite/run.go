package suite

import (
	"flag"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"strconv"
	"syscall"
	"testing"
)

const (
	// minParallel is the least number of parallel tests that run at once. The default of package testing, one for each
	// processor, leaves processors idle, because tests wait for disks and processes.
	minParallel = 6

	// gcPercent makes collections rare. Simulated pools have small heaps and allocate fast.
	gcPercent = 400
)

// Run is m.Run for the TestMain of a package whose tests simulate pools, compare paths, or wait for disks and processes.
// The flag -parallel and the variable GOGC override its settings.
func Run(m *testing.M) int {
	IgnoreSettings()
	resetSignalsOfChildren()
	resolveTempDir()

	// The long tests have heaps of gigabytes, so they keep the defaults.
	if All() {
		return m.Run()
	}

	// The flag exists, and the value is valid. The command line overrides it, even if TestMain has parsed that before.
	flag.Set("test.parallel", strconv.Itoa(max(minParallel, runtime.GOMAXPROCS(0))))
	flag.Parse()

	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}
	return m.Run()
}

// resetSignalsOfChildren lets child processes receive the signals that this process ignores. A script's background job
// ignores SIGINT, and nohup ignores SIGHUP. Children inherit an ignored signal, but not a caught one.
func resetSignalsOfChildren() {
	for _, s := range []os.Signal{syscall.SIGINT, syscall.SIGHUP} {
		if signal.Ignored(s) {
			signal.Notify(make(chan os.Signal, 1), s)
		}
	}
}
