package cmdflag

import (
	"testing"
	"time"

	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzDuration checks that accepted durations are not negative, and that their text has the same value.
func FuzzDuration(f *testing.F) {
	for _, s := range []string{"1s", "-5s", "1d", "1e9h", "9223372036854775807ns", "2562048h", "", ".", "1h-1m", "+1s", "0"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		bounds.Input(t, s)
		var d durationValue
		if err := d.Set(s); err != nil {
			return
		}
		if d < 0 {
			t.Errorf("%q is %v", s, time.Duration(d))
		}
		var again durationValue
		if err := again.Set(d.String()); err != nil || again != d {
			t.Errorf("%q is shown as %q, which is %v, %v", s, d.String(), time.Duration(again), err)
		}
	})
}
