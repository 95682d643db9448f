package master

import (
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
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
