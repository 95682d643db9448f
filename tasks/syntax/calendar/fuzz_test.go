package calendar

import (
	"testing"
	"time"

	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzTimes checks that an accepted time is not in the past, and that a schedule advances.
func FuzzTimes(f *testing.F) {
	for _, s := range []string{"02:30", "2026-12-24 06:00", "+2h", "15m", "@daily", "*/60 2 */7 * 1-5", "5 * 29 2 ?"} {
		f.Add(s, "Europe/Berlin")
		f.Add(s, "CET-1CEST,M3.5.0,M10.5.0/3")
	}

	f.Fuzz(func(t *testing.T, s, zone string) {
		if len(s)+len(zone) > 1<<10 {
			t.Skip("too long for an option")
		}
		defer bounds.Check(t)()

		now := time.Date(2026, 3, 28, 12, 0, 0, 0, time.UTC) // the day before summer time
		if at, err := ParseTime(s, zone, now); err == nil && at.Before(now) {
			t.Errorf("ParseTime(%q, %q) = %v, before %v", s, zone, at, now)
		}

		DaysChangedSinceRelease3(s) // must not panic
		schedule, err := Parse(s, zone, now)
		if err != nil {
			return
		}
		if next := schedule.Next(now); !next.After(now) {
			t.Errorf("%q in %q: Next(%v) = %v", s, zone, now, next)
		}
	})
}
