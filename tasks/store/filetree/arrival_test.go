package filetree

import (
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestArrivalName(t *testing.T) {
	origin := &tasks.Origin{Outputs: []string{"*.bin", "build"}, OutputsAlways: []string{"build/*.xml", "logs"}}
	for _, c := range []struct {
		name   string
		state  tasks.State
		origin *tasks.Origin
		want   string
	}{
		{"a.bin", tasks.StateDone, origin, "a.bin"},
		{"a.bin", tasks.StateFailed, origin, "a.bin.failed"},
		{"build/a.o", tasks.StateCancelled, origin, "build.failed/a.o"},
		{"build/report.xml", tasks.StateFailed, origin, "build/report.xml"},
		{"logs/1/test.log", tasks.StateFailed, origin, "logs/1/test.log"},
		{"logs/1/test.log", tasks.StateFailed, nil, "logs/1/test.log.failed"},
	} {
		if got := ArrivalName(c.name, c.state, c.origin); got != c.want {
			t.Errorf("ArrivalName(%q, %s, %v) = %q, want %q", c.name, c.state, c.origin, got, c.want)
		}
	}
}
