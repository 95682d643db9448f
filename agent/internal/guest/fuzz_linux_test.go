package guest

import (
	"fmt"
	"testing"
	"time"
)

// FuzzParseStat checks that later columns and lines do not change the times.
func FuzzParseStat(f *testing.F) {
	f.Add(uint32(5), uint32(90), "7 0 0\ncpu0 1 2 3\nintr 4")

	f.Fuzz(func(t *testing.T, user, idle uint32, rest string) {
		parseStat("cpu " + rest) // must not panic

		got, err := parseStat(fmt.Sprintf("cpu  %d 0 0 %d 0 0 0 %s", user, idle, rest))
		busy := time.Duration(user) * clockTick
		if err != nil || got.busy != busy || got.all != busy+time.Duration(idle)*clockTick {
			t.Errorf("%d busy and %d idle ticks are read as %+v, %v", user, idle, got, err)
		}
	})
}
