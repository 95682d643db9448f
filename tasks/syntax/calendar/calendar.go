// Package calendar parses the times at which jobs start: a single time, an interval, or a
// five-field cron schedule.
package calendar

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	cron "github.com/netresearch/go-cron"
)

// parseDate reads a date, with or without a time and a zone.
func parseDate(text string, zone *time.Location) (_ time.Time, ok bool) {
	text = strings.Replace(text, " ", "T", 1)
	if t, err := time.ParseInLocation(time.RFC3339, text, zone); err == nil {
		return t, true
	}

	clock, ok := parseClock(text, "2006-01-02T15:04:05", "2006-01-02T15:04", "2006-01-02")
	return timeOf(clock, zone), ok
}

// ParseTime reads a time of day, a date with a time, or +DURATION.
func ParseTime(text, zone string, now time.Time) (time.Time, error) {
	now, err := In(now, zone)
	if err != nil {
		return now, err
	}

	if d, err := time.ParseDuration(text); err == nil && text[0] == '+' {
		return now.Add(d), nil
	}

	if clock, ok := parseClock(text, "15:04", "15:04:05"); ok {
		daily, _ := Parse(clock.Format("4 15 * * *"), zone, now) // these fields are valid
		seconds := time.Duration(clock.Second()) * time.Second
		return daily.Next(now.Add(-seconds)).Add(seconds), nil
	}

	t, ok := parseDate(text, now.Location())
	if !ok {
		return time.Time{}, errors.New("expected a time such as 22:00, 2026-12-24T06:00 or +2h")
	}

	if t.Before(now) {
		return t, fmt.Errorf("%s is in the past (it is now %s)", text, Format(now))
	}
	return t, nil
}

// parseClock parses text with the first layout that fits. It returns a clock reading, which is a
// local date and time represented in UTC.
func parseClock(text string, layouts ...string) (clock time.Time, ok bool) {
	for _, layout := range layouts {
		if clock, err := time.Parse(layout, text); err == nil {
			return clock, true
		}
	}
	return time.Time{}, false
}

// DependsOnZone reports whether the time zone affects the meaning of at, a time for ParseTime, or
// every, a schedule for Parse. Either may be empty.
func DependsOnZone(at, every string) bool {
	_, err := time.Parse(time.RFC3339, strings.Replace(at, " ", "T", 1))
	isClockReading := at != "" && at[0] != '+' && err != nil

	_, err = time.ParseDuration(every)
	isCron := every != "" && err != nil

	return isClockReading || isCron
}

// Format formats t for display, as in "2026-12-24 06:00:00 CET".
func Format(t time.Time) string { return t.Format("2006-01-02 15:04:05 MST") }

// Schedule is a recurring series of times, given by an interval or a cron expression.
type Schedule struct {
	origin   time.Time     // the start of the intervals; its location is the schedule's zone
	interval time.Duration // 0 for a cron schedule, which uses fields
	fields   cron.Schedule
	hourly   bool // the cron fields match every hour
}

// Parse parses a duration or a cron expression. The schedule begins at origin, and intervals are
// counted from there.
func Parse(text, zone string, origin time.Time) (s *Schedule, err error) {
	s = &Schedule{}
	s.origin, err = In(origin, zone)
	if err != nil {
		return nil, err
	}

	s.interval, err = time.ParseDuration(text)
	if err == nil {
		if s.interval < time.Second {
			return nil, errors.New("expected an interval of at least 1s")
		}
		return s, nil
	}

	spec, err := parseFields(text)
	if err != nil {
		return nil, err
	}
	s.fields = spec

	const allHours = 1<<24 - 1
	s.hourly = spec.Hour&allHours == allHours
	if s.Next(origin).IsZero() {
		return nil, errors.New("no date matches this cron schedule")
	}
	return s, nil
}

// Next returns the first scheduled time after t, or the zero time if there is none. If t is zero,
// it returns the first time at or after the origin.
//
// When daylight saving time begins, a skipped time of day is postponed by the length of the gap, so
// 02:30 becomes 03:30. When it ends, a repeated time of day occurs only once. A schedule that
// matches every hour follows the clock instead: it has no times in a skipped hour, and has times in
// both occurrences of a repeated hour.
func (s *Schedule) Next(t time.Time) time.Time {
	t = cmp.Or(t, s.origin.Add(-1))
	if s.interval > 0 {
		return s.nextInterval(t)
	}

	t = t.In(s.origin.Location())
	if s.hourly {
		return s.nextOnClock(t)
	}
	return s.nextTimeOfDay(t)
}

// HasTimesOfDay reports whether the schedule is limited to certain hours of the day. It is false
// for an interval, and for a cron schedule that matches every hour.
func (s *Schedule) HasTimesOfDay() bool { return s.interval == 0 && !s.hourly }

// nextInterval returns the first time after t that is a whole number of intervals before or after the origin.
func (s *Schedule) nextInterval(t time.Time) time.Time {
	next := s.origin.Add(t.Sub(s.origin).Truncate(s.interval))
	if next.After(t) {
		return next
	}
	return next.Add(s.interval)
}

// nextOnClock returns the first time after t at which the local clock matches the cron fields. It
// searches one period of constant UTC offset at a time.
func (s *Schedule) nextOnClock(t time.Time) time.Time {
	after := t
	for period := t; ; {
		offset := offsetAt(period)
		clock := s.fields.Next(after.UTC().Add(offset))
		if clock.IsZero() {
			return clock
		}

		next := clock.Add(-offset).In(t.Location())
		end := offsetEnd(period)
		if end.IsZero() || next.Before(end) {
			return next
		}

		period = end
		after = end.Add(-time.Nanosecond)
	}
}

// nextTimeOfDay returns the first time after t that corresponds to a clock reading which matches
// the cron fields. It may have to compare several readings, because near a change of the UTC
// offset, a later reading can correspond to an earlier time.
func (s *Schedule) nextTimeOfDay(t time.Time) time.Time {
	least, _ := offsetsAround(t)

	var first time.Time
	for clock := s.fields.Next(t.UTC().Add(least)); !clock.IsZero(); clock = s.fields.Next(clock) {
		next := timeOf(clock, t.Location())
		if !next.After(t) {
			continue
		}
		if first.IsZero() || next.Before(first) {
			first = next
		}

		_, greatest := offsetsAround(first)
		if !clock.Add(-greatest).Before(first) { // later readings stand for later times
			break
		}
	}
	return first
}
