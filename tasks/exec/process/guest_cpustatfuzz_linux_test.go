package process

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// FuzzCPUStat checks that the processor time of a cgroup is found among any other lines.
func FuzzCPUStat(f *testing.F) {
	f.Add("user_usec 5\nsystem_usec 7", int64(1000*time.Hour))
	f.Add("burst_usage_usec 5\nusage_usec_max 7", int64(time.Microsecond))

	f.Fuzz(func(t *testing.T, other string, nanoseconds int64) {
		got := parseCPUStat(other)
		if strings.Contains("\n"+other, "\nusage_usec ") {
			return
		}
		if got != 0 {
			t.Errorf("parseCPUStat(%q) = %v, want 0", other, got)
		}

		want := time.Duration(nanoseconds).Truncate(time.Microsecond)
		stat := fmt.Sprintf("%s\nusage_usec %d\n%s", other, want.Microseconds(), other)
		if got := parseCPUStat(stat); got != want {
			t.Errorf("parseCPUStat(%q) = %v, want %v", stat, got, want)
		}
	})
}
