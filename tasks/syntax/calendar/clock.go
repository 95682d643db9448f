package calendar

import "time"

// A "clock reading" is the date and time that a local clock displays. It is represented as a time
// in UTC, which never skips or repeats an hour.

// offsetAt returns the UTC offset of t's time zone at t.
func offsetAt(t time.Time) time.Duration {
	_, seconds := t.Zone()
	return time.Duration(seconds) * time.Second
}

// offsetsAround returns the least and the greatest offset within a day of t.
func offsetsAround(t time.Time) (least, greatest time.Duration) {
	before := offsetAt(t.Add(-24 * time.Hour))
	after := offsetAt(t.Add(24 * time.Hour))
	return min(before, after), max(before, after)
}

// offsetEnd returns a time after t before which the offset does not change, or the zero time if it never changes.
func offsetEnd(t time.Time) time.Time {
	_, end := t.ZoneBounds()
	if !end.IsZero() && !end.After(t) { // ZoneBounds ends a leap year one day early
		return t.Truncate(time.Hour).Add(time.Hour)
	}
	return end
}

// clockOf returns the clock reading at t in the zone of t.
func clockOf(t time.Time) time.Time { return t.UTC().Add(offsetAt(t)) }

// timeOf converts a local clock reading, represented in UTC, to a time in zone. A reading that the
// clock skips is moved forward by the length of the gap.
func timeOf(clock time.Time, zone *time.Location) time.Time {
	t := time.Date(clock.Year(), clock.Month(), clock.Day(), clock.Hour(), clock.Minute(), clock.Second(), clock.Nanosecond(), zone)

	// West of Greenwich, Date moves a skipped time back.
	if gap := clock.Sub(clockOf(t)); gap > 0 {
		return t.Add(gap)
	}
	return t
}
