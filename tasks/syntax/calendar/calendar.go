// Package calendar reads the times at which jobs start: one time, an interval, or the five fields of cron. It is no
// part of the stable API.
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

// parseClock reads a clock reading in one of the layouts.
func parseClock(text string, layouts ...string) (clock time.Time, ok bool) {
	for _, layout := range layouts {
		if clock, err := time.Parse(layout, text); err == nil {
			return clock, true
		}
	}
	return time.Time{}, false
}

// DependsOnZone reports whether the zone affects a text for ParseTime or a text for Parse. Either may be empty.
func DependsOnZone(at, every string) bool {
	_, err := time.Parse(time.RFC3339, strings.Replace(at, " ", "T", 1))
	isClockReading := at != "" && at[0] != '+' && err != nil

	_, err = time.ParseDuration(every)
	isCron := every != "" && err != nil

	return isClockReading || isCron
}

// Format returns a time for people.
func Format(t time.Time) string { return t.Format("2006-01-02 15:04:05 MST") }

// Schedule has times that repeat.
type Schedule struct {
	origin   time.Time     // has the zone; intervals count from it
	interval time.Duration // 0: see fields
	fields   cron.Schedule
	hourly   bool // the fields have every hour
}

// Parse reads a duration or the fields of cron. The schedule begins at origin, and intervals count from it.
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

// Next returns the first time after t, or the zero time. For the zero t it returns the first time from the origin on.
// When summer time begins, a time of day that the clock skips comes as much later. When it ends, a time of day comes once.
// A schedule of all hours follows the clock: it has no times in a skipped hour, and its times in both repeated hours.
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

// HasTimesOfDay reports whether the schedule names certain hours. An interval and a schedule of all hours do not.
func (s *Schedule) HasTimesOfDay() bool { return s.interval == 0 && !s.hourly }

// nextInterval returns the first time after t that is a whole number of intervals before or after the origin.
func (s *Schedule) nextInterval(t time.Time) time.Time {
	next := s.origin.Add(t.Sub(s.origin).Truncate(s.interval))
	if next.After(t) {
		return next
	}
	return next.Add(s.interval)
}

// nextOnClock returns the first time after t at which the clock matches the fields. It searches each period of a
// constant offset with that offset.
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

// nextTimeOfDay returns the first time after t that stands for a clock reading which matches the fields. Near a change
// of the offset, the order of the times can differ from that of the readings.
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
