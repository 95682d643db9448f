//go:build integration

package scenarios

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
)

// Each archive has the state directory of an agent that was killed, written by the commit in its
// name, and the secret of its pool. The node ran one task, and had ended three and queued three
// more.
func TestOpenStateOfEarlierVersions(t *testing.T) {
	for _, commit := range []string{"05ffa6b", "7093e92"} {
		t.Run(commit, func(t *testing.T) { testStored(t, "testdata/state-"+commit+".tar.gz") })
	}
}

func testStored(t *testing.T, archive string) {
	dir := t.TempDir()
	if out, err := exec.Command("tar", "xzf", archive, "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("tar: %v\n%s", err, out)
	}
	cfg := agent.DefaultConfig()
	cfg.Name, cfg.Bind, cfg.Multicast, cfg.Slots = "old", "127.0.0.1:0", false, 1
	cfg.StateDir, cfg.SecretFile = filepath.Join(dir, "state"), filepath.Join(dir, "secret")
	cfg.Retain = 100 * 365 * 24 * time.Hour
	a, err := agent.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if err := a.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	const node = "z5owvinlymrifut2fdaj4me3uo"
	if id := a.Self().ID; id != node {
		t.Errorf("the node is %s, want %s", id, node)
	}
	all := a.Tasks(tasks.ID{}, nil, 100)
	if len(all) != 7 {
		t.Fatalf("the agent has %d tasks, want 7", len(all))
	}
	if running := all[3]; running.State.Final() {
		t.Errorf("the task that ran is %+v", running)
	} else if _, err := a.Cancel(running.ID, tasks.StopKill); err != nil {
		t.Error(err)
	}
	large, err := os.ReadFile(filepath.Join(dir, "state", "blobs", "6e8496e01b72b40a95e38be3df716e6fa88aa478feb0f6b3cd57f66ca4da9fae-1"))
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.SplitAfter(strings.TrimSuffix(string(large), "\n"), "\n")
	lines[len(lines)-1] += "\n"
	slices.Sort(lines)
	slices.Reverse(lines)
	for i, want := range []struct {
		kind           tasks.Kind
		state          tasks.State
		exit           int
		stdout, stderr string
		value          string
		outputs        map[string]string
	}{
		{tasks.Command, tasks.StateDone, 0, "sorted\n", "careful\n", "null", map[string]string{"input.txt": string(large), "small.txt": "3000\n", "sorted.txt": strings.Join(lines, "")}},
		{tasks.Command, tasks.StateFailed, 3, "", "because\n", "null", nil},
		{tasks.JS, tasks.StateDone, 0, "", "", "3", nil},
		{tasks.Command, tasks.StateCancelled, 0, "up\n", "", "null", nil},
		{tasks.File, tasks.StateDone, 0, "script got an argument\ninput\n", "", "null", nil},
		{tasks.Command, tasks.StateDone, 0, "copied\n", "", "null", map[string]string{"copy.out": string(large)}},
		{tasks.JS, tasks.StateDone, 0, "", "", "3", nil},
	} {
		run, err := a.Run(all[i].Run)
		if err != nil {
			t.Errorf("run of task %d: %v", i, err)
			continue
		}
		rs, err := run.Wait(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		r := rs[0]
		value, err := r.JSONValue()
		if err != nil || r.Kind != want.kind || r.State != want.state || r.Exit != want.exit || string(r.Stderr) != want.stderr || string(value) != want.value ||
			string(r.Stdout) != want.stdout && want.state != tasks.StateCancelled { // may have been killed before it wrote its output again
			t.Errorf("task %d is %+v, value %s, %v; want %+v", i, r, value, err, want)
		}
		outputs := map[string]string{}
		for _, o := range r.Outputs {
			outputs[o.Name] = content(t, a, &o.Content)
		}
		if len(outputs) != len(want.outputs) {
			t.Errorf("task %d left %d files, want %d", i, len(outputs), len(want.outputs))
		}
		for name, text := range want.outputs {
			if outputs[name] != text {
				t.Errorf("task %d left %s with %d bytes, want %d", i, name, len(outputs[name]), len(text))
			}
		}
	}
}

// content returns an output file of a task.
func content(t *testing.T, a *agent.Agent, c *tasks.Content) string {
	t.Helper()
	if c.Blob == "" {
		return string(c.Inline)
	}
	r, _, err := a.OpenBlob(c.Blob)
	if err != nil {
		t.Errorf("content %s: %v", c.Blob, err)
		return ""
	}
	defer r.Close()
	b, err := io.ReadAll(r)
	if err != nil {
		t.Error(err)
	}
	return string(b)
}
