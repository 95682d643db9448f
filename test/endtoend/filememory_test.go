//go:build integration && linux

package endtoend

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// A large file is sent to a task, and another one is returned. The test compares both with their
// hashes. Neither agent may need more memory than for a small file, and calls between the two
// agents may take at most three times as long meanwhile.
func TestLargeFilesTakeLittleMemory(t *testing.T) {
	suite.Long(t)
	const mib = 1024
	program := filepath.Join(t.TempDir(), "payload")
	build := exec.Command("go", "build", "-o", program, "../measure/payload")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	for _, secured := range []bool{false, true} {
		t.Run(fmt.Sprintf("secured=%v", secured), func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), program, "-memory", "-mib", fmt.Sprint(mib), fmt.Sprintf("-secured=%v", secured), "-dir", t.TempDir())
			cmd.Stderr = os.Stderr
			out, err := cmd.Output()
			if err != nil {
				t.Fatalf("%v: %v\n%s", cmd, err, out)
			}
			t.Logf("%s", out)
			figures := map[string]figure{}
			for line := range strings.Lines(string(out)) {
				f := decode[figure](t, line)
				figures[f.Metric] = f
			}
			for _, who := range []string{"master", "worker"} {
				if f, ok := figures["memory_"+who]; !ok || f.Before == 0 || f.Value >= 64<<10 {
					t.Errorf("the memory of the %s grew by %d KiB over %d; want less than 64 MiB", who, f.Value, f.Before)
				}
			}
			if f, ok := figures["noop_p50"]; !ok || f.N < 100 || f.Ratio > 3 {
				t.Errorf("%d calls meanwhile took %v times as long as before; want at least 100, at most 3", f.N, f.Ratio)
			}
		})
	}
}

// figure is a line that test/measure/payload prints with -memory.
type figure struct {
	Metric string
	Value  int
	Before int
	Ratio  float64
	N      int
}
