package process

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"golang.org/x/time/rate"
)

// fakeCgroups writes files as a file system of cgroups has them, and returns their directory.
func fakeCgroups(t *testing.T, files map[string]string) string {
	tree := fstest.MapFS{}
	for path, text := range files {
		tree[path] = &fstest.MapFile{Data: []byte(text)}
	}

	dir := t.TempDir()
	if err := os.CopyFS(dir, tree); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestTasksOfGuestGetLeastWeight(t *testing.T) {
	for procs, wantControllers := range map[string]bool{"": true, "4711\n": false} {
		base := fakeCgroups(t, map[string]string{
			"cgroup.procs":           procs,
			"cgroup.subtree_control": "",
			"pool/cpu.weight":        "100\n",
			"pool/io.weight":         "default 100\n",
		})
		read := func(path string) string {
			b, _ := os.ReadFile(filepath.Join(base, path))
			return string(b)
		}

		(&cgroups{dir: base + "/pool"}).lowerWeights()

		if cpu, io := read("pool/cpu.weight"), read("pool/io.weight"); cpu != "1" || io != "1" {
			t.Errorf("the weights are %q and %q, want 1", cpu, io)
		}
		if enabled := read("cgroup.subtree_control") != ""; enabled != wantControllers {
			t.Errorf("with the processes %q, controllers were enabled: %t, want %t", procs, enabled, wantControllers)
		}
	}
}

func TestWeightsAboveTheAgentAreFound(t *testing.T) {
	root := fakeCgroups(t, map[string]string{
		"cgroup.procs":               "",
		"slice/cgroup.procs":         "",
		"slice/cpu.weight":           "5\n",
		"slice/service/cgroup.procs": "",
		"slice/service/cpu.weight":   "100\n",
	})

	weights := cpuWeights(root + "/slice/service")
	if !slices.Equal(weights, []int{100, 5}) || !hasLowWeight(weights) || hasLowWeight(weights[:1]) {
		t.Errorf("the weights are %v, want 100 and a low 5", weights)
	}
}

func TestStartsAreSpacedOnlyOnContendedHostWithRateLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			limited, contended bool
			want               time.Duration
		}{
			{true, true, 10 * sessionInterval},
			{true, false, 0},
			{false, true, 0},
		} {
			s := &sessions{turns: rate.NewLimiter(rate.Every(sessionInterval), 1)}
			s.limited.Store(c.limited)
			s.contended.Store(c.contended)

			began := time.Now()
			for range 11 {
				s.awaitTurn(t.Context(), nil)
			}
			if took := time.Since(began).Round(time.Millisecond); took != c.want {
				t.Errorf("%+v: 11 starts took %v", c, took)
			}
		}
	})
}
