package master

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/wire"
)

func TestOnlyNewCopyWithEnoughRunningTimeIsWanted(t *testing.T) {
	cs := &checkpoints{cfg: &Config{Contents: NoContents{}}}
	c := &checkpoint{}
	c.Copies = []record.CheckpointCopy{{Blob: "best", Ran: time.Hour}, {Blob: "previous", Ran: time.Minute}}

	for name, reported := range map[string]struct {
		blob string
		ran  time.Duration
		want bool
	}{
		"more running time": {"new", 2 * time.Hour, true},
		"less running time": {"new", 30 * time.Minute, false},
		"same files":        {"best", 2 * time.Hour, false},
	} {
		got := cs.wants(c, tasks.CheckpointCopy{Content: tasks.Content{Blob: reported.blob}, Ran: reported.ran})
		if got != reported.want {
			t.Errorf("%s: wants = %v, want %v", name, got, reported.want)
		}
	}
}

// heldBlobs is a Contents that lists its holds.
type heldBlobs struct {
	NoContents
	names []string
}

func (*heldBlobs) Full(error) bool { return true }

func TestCopyIsKeptWithoutResultsThatLackRoom(t *testing.T) {
	results := &tasks.CheckpointResults{Layers: []tasks.Content{{Blob: "a"}, {Blob: "b"}}}
	results.Output.Bytes = &tasks.Content{Blob: "output"}

	for tooLarge, want := range map[string]string{"none": "state a b output", "output": "state a b", "b": "state a output"} {
		held := &heldBlobs{}
		x := &checkpointTransfer{m: &Master{}, copy: tasks.CheckpointCopy{Content: tasks.Content{Blob: "state"}, Results: results}}
		x.m.cfg.Contents = held
		x.m.cfg.FetchVersion = func(_ context.Context, _ string, c *tasks.Content, _ []string) error {
			if c.Blob == tooLarge {
				return io.ErrShortWrite
			}
			held.names = append(held.names, c.Blob)
			return nil
		}

		fetched, err := x.fetch(t.Context(), earlierBlobs{}, false)
		if got := strings.Join(held.names, " "); got != want || err != nil {
			t.Errorf("without room for %s, fetch holds %q and returns %v; want %q", tooLarge, got, err, want)
		}
		if r := fetched.Results; r.Output.HasGap != (tooLarge == "output") || r.LacksFiles != (tooLarge == "b") {
			t.Errorf("without room for %s, the results are %+v", tooLarge, r)
		}
	}
}

func TestRetryOnOneWorkerDoesSameWork(t *testing.T) {
	digest := func(t tasks.Task) string { return workDigest(wire.AppendTask(nil, &t), anyUser) }

	first := digest(tasks.Task{Shell: "a"})
	if digest(tasks.Task{Shell: "a", Added: tasks.Added{Bound: true, By: "root", Depth: 1}}) != first || digest(tasks.Task{Shell: "b"}) == first {
		t.Error("want a digest that depends on the command, and not on the worker or the user")
	}
}

// Checkpoints store the digest, so it must stay that of release 7.
func TestWorkDigestIsAsStored(t *testing.T) {
	task := tasks.Task{
		Kind:       tasks.Python,
		Name:       "train",
		InputText:  "a.csv",
		Added:      tasks.Added{By: "ann", Owner: "ann@n1", RunName: "sweep", Need: "gpu=1", Grace: time.Minute, FileValue: true},
		Metadata:   map[string]string{tasks.TraceParent: "trace", "scagent-sent": "sources", "scagent-occurrence": "1", "own": "x"},
		Inputs:     []tasks.Input{{Name: "a.csv", ModTime: time.Unix(1e9, 0)}},
		JobInputs:  []tasks.JobInput{{Job: tasks.ID{1}, Pattern: "*"}},
		Callee:     &tasks.Callee{File: "train.py", OwnInputs: []string{"a.csv"}},
		Setup:      &tasks.Setup{Line: "make", Timeout: time.Hour},
		Image:      &tasks.Image{Name: "python", Digest: "sha256:1"},
		Checkpoint: &tasks.Checkpoint{Paths: []string{"state"}, Every: time.Hour},
	}

	spec := wire.AppendTask(nil, &task)
	if _, err := wire.DecodeTask(spec); err != nil {
		t.Fatal(err)
	}
	if got, want := workDigest(spec), "babfd82e0715161ddb2c88c5d85666575186cb279c46b0c50dbf4a3f6919e1d2"; got != want {
		t.Errorf("workDigest = %s, want %s", got, want)
	}
}
