package mapcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/test/harness/suite"
)

// TestCombinationsMemoryIsBounded has sources that are larger than the memory limit.
func TestCombinationsMemoryIsBounded(t *testing.T) {
	suite.Long(t)
	var before, now runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	file := filepath.Join(t.TempDir(), "inputs")
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	pad := strings.Repeat("x", 1000)
	for i := range 100_000 {
		fmt.Fprintln(f, i, pad)
	}
	f.Close()
	o, err := cmdtest.Parsed(mapFlags, []string{"x", ":::", "a", "b", "c", "::::", file})
	if err == nil {
		err = o.openSources(nil, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	n, most := 0, uint64(0)
	for in, err := range o.table.inputs {
		if err != nil || in.Values[0] != string("abc"[n/100_000]) || !strings.HasPrefix(in.Values[1], fmt.Sprint(n%100_000)+" ") {
			t.Fatalf("input %d is %.40q, %v", n, in.Values, err)
		}
		if n++; n%50_000 == 0 {
			runtime.GC()
			runtime.ReadMemStats(&now)
			most = max(most, now.HeapAlloc)
		}
	}
	if limit := before.HeapAlloc + 16<<20; n != 300_000 || most > limit {
		t.Errorf("after %d inputs the heap was %d MiB, want at most %d", n, most>>20, limit>>20)
	}
}
