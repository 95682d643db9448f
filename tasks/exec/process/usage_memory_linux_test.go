package process

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// cgroupWith returns a directory with files in place of a cgroup.
func cgroupWith(t *testing.T, files map[string]string) *cgroup {
	g := &cgroup{path: t.TempDir()}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(g.path, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return g
}

func TestMemoryLimitIsWrittenToCgroup(t *testing.T) {
	for bytes, want := range map[int64]string{0: "max max", 8e9: "8000000000 0"} {
		g := cgroupWith(t, map[string]string{"memory.max": "max", "memory.swap.max": "max"})
		g.limitMemory(bytes)
		limit, _ := os.ReadFile(g.path + "/memory.max")
		swap, _ := os.ReadFile(g.path + "/memory.swap.max")
		if got := string(limit) + " " + string(swap); got != want || g.spent != (bytes > 0) {
			t.Errorf("limitMemory(%d): limits %q, spent %t; want %q, and no reuse with a limit", bytes, got, g.spent, want)
		}
	}
}

func TestTaskKilledForMemorySaysSo(t *testing.T) {
	const killed, spared = "max 9\noom 1\noom_kill 1\n", "max 9\noom 0\noom_kill 0\n"
	for _, c := range []struct {
		name, events string
		limit        int64
		exit         Exit
		want         string
	}{
		{"with a limit", killed, 20e9, Exit{Signal: "SIGKILL"}, "its limit is 20GB and it peaked at 19GB; hint: raise the limit, for example with -need memory=40GB"},
		{"without a limit", killed, 0, Exit{Status: 137}, "it peaked at 19GB with no limit set; hint: reserve memory, for example with -need memory=38GB"},
		{"killed by another", spared, 20e9, Exit{Signal: "SIGKILL"}, ""},
		{"succeeded", killed, 20e9, Exit{}, ""},
	} {
		cgroupWith(t, map[string]string{"memory.events": c.events, "memory.peak": "19000000000\n"}).noteOutOfMemory(&c.exit, c.limit)
		if c.exit.OutOfMemory != c.want {
			t.Errorf("%s: OutOfMemory = %q, want %q", c.name, c.exit.OutOfMemory, c.want)
		}
		if got := c.exit.Outcome(t.Context()).Text; c.want != "" && got != phrase.OutOfMemoryText+c.want {
			t.Errorf("%s: the outcome says %q", c.name, got)
		}
		if got := c.exit.Outcome(t.Context()).Cause; got.Is(tasks.CauseOutOfMemory) != (c.want != "") {
			t.Errorf("%s: the cause is %+v", c.name, got)
		}
	}
}
