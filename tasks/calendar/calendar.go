// Package calendar reads the times at which jobs start: one time, an interval, or the five fields of cron.
package calendar

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
	_ "time/tzdata" // small images have no zones

	cron "github.com/netresearch/go-cron"

	"github.com/scagent/scagent/tasks/lazy"
)

// LocalZone returns the name of this host's zone. If the host does not name it, the name stands for its present offset.
func LocalZone() string {
	name, isSet := os.LookupEnv("TZ")
	if !isSet {
		name, _ = os.Readlink("/etc/localtime") // an error: the name is unknown
	}
	name = zonePath.ReplaceAllString(name, "")
	if _, err := time.LoadLocation(name); name != "" && err == nil {
		return name
	}
	return time.Now().Format("-07:00")
}

// zonePath matches the text before the name of a zone.
var zonePath = lazy.MustCompile(`^.*zoneinfo/|^:`)

// In returns t in the zone with a name such as Europe/Berlin, or with an offset such as +05:30. "" is that of this host.
// After an error, t is unchanged.
func In(t time.Time, name string) (time.Time, error) {
	if name == "" {
		name = LocalZone()
	}
	if fixed, err := time.Parse("-07:00", name); err == nil {
		_, offset := fixed.Zone()
		return t.In(time.FixedZone(name, offset)), nil
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return t, fmt.Errorf("the zone is %.80q; want a name such as Europe/Berlin", name)
	}
	return t.In(zone), nil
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
	for _, layout := range []string{"15:04", "15:04:05", time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04", "2006-01-02"} {
		switch t, err := time.ParseInLocation(layout, strings.Replace(text, " ", "T", 1), now.Location()); {
		case err != nil:
		case t.Year() == 0: // a time of day
			daily, _ := Parse(t.Format("4 15 * * *"), zone, now) // these fields are valid
			seconds := time.Duration(t.Second()) * time.Second
			return daily.Next(now.Add(-seconds)).Add(seconds), nil
		case t.Before(now):
			return t, fmt.Errorf("%s is in the past; it is %s now", text, Format(now))
		default:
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

// Parse reads a duration or the fields of cron. The schedule begins at origin, and intervals count from it.
func Parse(text, zone string, origin time.Time) (s *Schedule, err error) {
	s = &Schedule{}
	if s.origin, err = In(origin, zone); err != nil {
		return nil, err
	}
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

// Next returns the first time after t, or the zero time. For the zero t it returns the first time from the origin on.
// When summer time begins, a time that the clock skips comes as much later. When it ends, a time of day comes once, and a
// time of every hour comes in both hours.
func (s *Schedule) Next(t time.Time) time.Time {
	t = cmp.Or(t, s.origin.Add(-1))
	if s.interval > 0 {
		return s.origin.Add((t.Sub(s.origin) + s.interval).Truncate(s.interval))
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
