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
	if digest(tasks.Task{Shell: "a", Bound: true, By: "root"}) != first || digest(tasks.Task{Shell: "b"}) == first {
		t.Error("want a digest that depends on the command, and not on the worker or the user")
	}
}
