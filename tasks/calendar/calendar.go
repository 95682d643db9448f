// Package calendar reads the times at which jobs start: one time, an interval, or the five fields of cron.
package calendar

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
	_ "time/tzdata" // small images have no zones

	cron "github.com/netresearch/go-cron"
)

// LocalZone returns the name of this host's zone. If the host does not name it, the name stands for its present offset.
func LocalZone() string {
	name, isSet := os.LookupEnv("TZ")
	if !isSet {
		name, _ = os.Readlink("/etc/localtime") // an error: the name is unknown
	}
	if _, after, found := strings.Cut(name, "zoneinfo/"); found {
		name = after
	}
	if _, err := time.LoadLocation(strings.TrimPrefix(name, ":")); name != "" && err == nil {
		return strings.TrimPrefix(name, ":")
	}
	return time.Now().Format("-07:00")
}

// Zone returns the zone with a name such as Europe/Berlin, or with an offset such as +05:30. "" is that of this host.
func Zone(name string) (*time.Location, error) {
	if name == "" {
		name = LocalZone()
	}
	if t, err := time.Parse("-07:00", name); err == nil {
		_, offset := t.Zone()
		return time.FixedZone(name, offset), nil
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, fmt.Errorf("the zone is %.80q; want a name such as Europe/Berlin", name)
	}
	return zone, nil
}

// ParseTime reads a time of day, a date with a time, or +DURATION. now has the zone.
func ParseTime(text string, now time.Time) (time.Time, error) {
	if d, err := time.ParseDuration(text); err == nil && text[0] == '+' {
		return now.Add(d), nil
	}
	for _, layout := range []string{"15:04", "15:04:05"} {
		if t, err := time.Parse(layout, text); err == nil {
			daily, _ := Parse(fmt.Sprintf("%d %d * * *", t.Minute(), t.Hour()), now) // these fields are valid
			seconds := time.Duration(t.Second()) * time.Second
			return daily.Next(now.Add(-seconds)).Add(seconds), nil
		}
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04", "2006-01-02"} {
		t, err := time.ParseInLocation(layout, strings.Replace(text, " ", "T", 1), now.Location())
		if err == nil && t.Before(now) {
			return t, fmt.Errorf("%s is in the past; it is %s now", text, Format(now))
		}
		if err == nil {
			return t, nil
		}
	}
	return time.Time{}, errors.New("want a time such as 22:00, 2026-12-24T06:00 or +2h")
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

// Parse reads a duration or the fields of cron. origin has the zone, and intervals count from it.
func Parse(text string, origin time.Time) (s *Schedule, err error) {
	s = &Schedule{origin: origin}
	if s.interval, err = time.ParseDuration(text); err == nil {
		if s.interval < time.Second {
			return nil, errors.New("want at least 1s between two times")
		}
		return s, nil
	}
	s.fields, err = cron.ParseStandard("TZ=UTC " + text)
	spec, ok := s.fields.(*cron.SpecSchedule)
	if err != nil || !ok {
		return nil, errors.New("want a duration such as 15m, or the five fields of cron, such as '0 2 * * 1-5'")
	}
	spec.DowOrDom = true // as in cron: if both days are given, either suffices
	const allHours = 1<<24 - 1
	s.hourly = spec.Hour&allHours == allHours
	if s.Next(origin).IsZero() {
		return nil, errors.New("no day matches these fields")
	}
	return s, nil
}

// First returns the first time from the origin on, which may be the origin.
func (s *Schedule) First() time.Time {
	if s.interval > 0 {
		return s.origin
	}
	return s.Next(s.origin.Add(-1))
}

// Next returns the first time after t, or the zero time. When summer time begins, a time that the clock skips comes as much
// later. When it ends, a time of day comes once, and a time of every hour comes in both hours.
func (s *Schedule) Next(t time.Time) time.Time {
	if s.interval > 0 {
		return s.origin.Add(t.Sub(s.origin).Truncate(s.interval) + s.interval)
	}
	zone := s.origin.Location()
	_, offset := t.In(zone).Zone()
	shift := time.Duration(offset) * time.Second
	for clock := t.UTC().Add(shift); ; { // what the clock shows, as a time of UTC, which has no gaps
		if clock = s.fields.Next(clock); clock.IsZero() {
			return clock
		}
		next := clock.Add(-shift).In(zone)
		if !s.hourly {
			next = time.Date(clock.Year(), clock.Month(), clock.Day(), clock.Hour(), clock.Minute(), 0, 0, zone)
		}
		if gap := clock.Sub(time.Date(next.Year(), next.Month(), next.Day(), next.Hour(), next.Minute(), 0, 0, time.UTC)); gap > 0 && !s.hourly {
			next = next.Add(gap) // west of Greenwich, Date moves a skipped time back
		}
		if next.After(t) {
			return next
		}
	}
}
