package top

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
)

func TestTasksOfTheHostAreAboveThePanes(t *testing.T) {
	cpu := 98.0
	memory := int64(3 << 20)
	m := busyPool()
	m.here = slices.Repeat([]api.HostTask{{Owner: "ann@a", Name: "frames", StartedAt: noon.Add(-time.Minute), CPUPercent: &cpu, MemoryBytes: &memory}}, 9)

	for _, c := range []struct {
		height int
		want   []string
	}{
		{24, []string{"4 of 9 tasks on this host", "ann@a  1m00s  98%  3.0 MiB  frames", "MEMBER"}},
		{leastHeight, []string{"MEMBER", "JOB", "TASK"}},
	} {
		s := newScreen(80, c.height)
		m.draw(s, noon)
		for _, want := range c.want {
			if !strings.Contains(s.String(), want) {
				t.Errorf("the screen lacks %q:\n%s", want, s)
			}
		}
	}
}
