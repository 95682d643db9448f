package calendar

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// ParsePast parses a time in the past. text is a time of day, which means its most recent
// occurrence, or a date with a time, or a duration before now, such as 12h or 3d.
func ParsePast(text, zone string, now time.Time) (time.Time, error) {
	now, err := In(now, zone)
	if err != nil {
		return now, err
	}

	if d, err := time.ParseDuration(text); err == nil {
		return now.Add(-d.Abs()), nil
	}
	if days, err := strconv.ParseUint(strings.TrimSuffix(text, "d"), 10, 16); err == nil && strings.HasSuffix(text, "d") {
		return now.AddDate(0, 0, -int(days)), nil
	}
	if clock, ok := parseClock(text, "15:04", "15:04:05"); ok {
		return lastTimeOfDay(clock, now), nil
	}

	t, ok := parseDate(text, now.Location())
	switch {
	case !ok:
		return t, errors.New("expected a time such as 18:00 or 2026-12-24T06:00, or a duration such as 12h or 3d")
	case t.After(now):
		return t, fmt.Errorf("%s is in the future (it is now %s)", text, Format(now))
	}
	return t, nil
}

func lastTimeOfDay(clock, now time.Time) time.Time {
	for day := now.Day(); ; day-- {
		t := time.Date(now.Year(), now.Month(), day, clock.Hour(), clock.Minute(), clock.Second(), 0, now.Location())
		if !t.After(now) {
			return t
		}
	}
}
