package environment_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/catalog"
)

func TestEachRunReportsItsMissedPathsOnce(t *testing.T) {
	r := newSnapshotRig(t, true, "usr/data 644 a")
	lookup := catalog.Miss{Path: r.Expand("$ROOT/home/me/src"), Rest: "lib/a"}
	listing := catalog.Miss{Path: r.Expand("$ROOT/home/me"), Rest: catalog.AnyEntry}

	for i, c := range []struct {
		run        byte
		isReported bool
	}{{1, true}, {1, false}, {2, true}} {
		r.runID[0] = c.run
		out := r.wantPrinted(tasks.Task{Shell: ": ~/*; test -e ~/src/lib/a || echo missing"}, "missing")

		_, misses := catalog.DecodeMisses(out.Cause.OrZero().MissedPaths)
		for _, want := range []catalog.Miss{lookup, listing} {
			if slices.Contains(misses, want) != c.isReported || len(misses) > 4 {
				t.Errorf("task %d reports %v; want %v: %v", i, misses, want, c.isReported)
			}
		}
	}
}

func TestRunsAtTheSameTimeBothReportAMissedPath(t *testing.T) {
	r := newSnapshotRig(t, true, "usr/pause 644 pause")
	const look = "test -e ~/.rc || echo missing"

	// The second run begins and ends while the first waits for a file.
	r.before(hashOf("pause"), func(context.Context) error {
		r.runID[0]++
		r.wantPrinted(tasks.Task{Shell: look}, "missing")
		return nil
	})

	out := r.wantPrinted(tasks.Task{Shell: r.Expand("read x <$ROOT/usr/pause; " + look)}, "missing")
	if got := out.Cause.OrZero().MissedPaths; !strings.Contains(got, "\t.rc") {
		t.Errorf("the first run reports %q, want .rc", got)
	}
}

func TestOpenContentHasOneDescriptor(t *testing.T) {
	r := newSnapshotRig(t, true, "usr/data 644 shared", "usr/last 644 last")

	count := 0
	r.before(hashOf("last"), func(context.Context) error {
		descriptors, _ := filepath.Glob("/proc/[0-9]*/fd/*")
		for _, descriptor := range descriptors {
			if file, _ := os.Readlink(descriptor); strings.HasPrefix(file, r.blobs) {
				text, _ := os.ReadFile(file)
				if string(text) == "shared" {
					count++
				}
			}
		}
		return nil
	})

	r.wantPrinted(tasks.Task{Shell: "cd $ROOT/usr; exec 3<data 4<data 5<data 6<last 3<&-; read a <&4; echo $a"}, "shared")
	if count != 1 {
		t.Errorf("three opens hold %d descriptors, want 1", count)
	}
}

func TestProgramThatSetupHasMissedIsReported(t *testing.T) {
	w := newProjectWorker(t, workerKind{setup: "absent-tool | :"})
	for range 2 {
		if _, cause := w.run(w.attempt(":"), func() {}); cause.NotFound != "absent-tool" {
			t.Errorf("the cause is %+v, want the program", cause)
		}
	}
}
