package calendar

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func at(t *testing.T, zone, text string) time.Time {
	t.Helper()
	z, err := In(time.Now(), zone)
	if err != nil {
		t.Fatal(err)
	}
	when, err := time.ParseInLocation("2006-01-02 15:04", text, z.Location())
	if err != nil {
		t.Fatal(err)
	}
	return when
}

func TestParseTime(t *testing.T) {
	now := at(t, "Europe/Berlin", "2026-03-28 23:00")
	for text, want := range map[string]string{
		"23:30":                "2026-03-28 23:30:00 CET",
		"23:00:30":             "2026-03-28 23:00:30 CET",
		"22:00":                "2026-03-29 22:00:00 CEST",
		"02:30":                "2026-03-29 03:30:00 CEST",
		"+2h":                  "2026-03-29 01:00:00 CET",
		"2026-12-24T06:00":     "2026-12-24 06:00:00 CET",
		"2026-12-24 06:00":     "2026-12-24 06:00:00 CET",
		"2026-12-24T06:00:00Z": "2026-12-24 06:00:00 UTC",
		"2026-01-01T06:00":     "in the past",
		"2027-02-29T06:00":     "expected a time",
		"2h":                   "expected a time",
		"25:00":                "expected a time",
		"":                     "expected a time",
	} {
		when, err := ParseTime(text, "Europe/Berlin", now)
		got := Format(when)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("ParseTime(%q) = %s, want %s", text, got, want)
		}
	}
}

func TestSkippedTimeOfDateComesLater(t *testing.T) {
	when, err := ParseTime("2026-03-08T02:30", "America/New_York", at(t, "UTC", "2026-01-01 00:00"))
	if want := "2026-03-08 03:30:00 EDT"; err != nil || Format(when) != want {
		t.Errorf("ParseTime = %s, %v; want %s", Format(when), err, want)
	}
}

func TestScheduleOfAllHoursMatchesClockAllYear(t *testing.T) {
	for _, zone := range []string{"Europe/Berlin", "America/Santiago", "America/Havana", "Australia/Lord_Howe"} {
		start := at(t, zone, "2026-01-01 12:00")
		s, err := Parse("*/20 * * * 0,2", zone, start)
		if err != nil {
			t.Fatal(err)
		}

		last := start
		for when := start; when.Year() == 2026; when = when.Add(10 * time.Minute) {
			matches := when.Minute()%20 == 0 && (when.Weekday() == time.Sunday || when.Weekday() == time.Tuesday)
			if !matches {
				continue
			}
			if got := s.Next(last); !got.Equal(when) {
				t.Fatalf("%s: Next(%v) = %v, want %v", zone, last, got, when)
			}
			last = when
		}
	}
}

func TestScheduleFollowsCalendar(t *testing.T) {
	for _, c := range []struct {
		name, every, zone, from string
		want                    []string
	}{
		{"skipped time comes later", "30 2 * * *", "Europe/Berlin", "2026-03-28 12:00", []string{"03-29 03:30 CEST", "03-30 02:30 CEST"}},
		{"the same in the west", "30 2 * * *", "America/New_York", "2026-03-07 12:00", []string{"03-08 03:30 EDT", "03-09 02:30 EDT"}},
		{"repeated time comes once", "30 2 * * *", "Europe/Berlin", "2026-10-24 12:00", []string{"10-25 02:30 CET", "10-26 02:30 CET"}},
		{"repeated time in the west", "30 1 * * *", "America/New_York", "2026-10-31 12:00", []string{"11-01 01:30 EDT", "11-02 01:30 EST"}},
		{"every hour has both", "30 * * * *", "Europe/Berlin", "2026-10-25 01:45", []string{"10-25 02:30 CEST", "10-25 02:30 CET", "10-25 03:30 CET"}},
		{"weekdays after summer time", "*/5 * * * 1-5", "Europe/Berlin", "2037-10-24 12:00", []string{"10-26 00:00 CET"}},
		{"weekdays into summer time", "*/5 * * * 1-5", "Europe/Berlin", "2037-03-28 12:00", []string{"03-30 00:00 CEST"}},
		{"half an hour of summer time", "0 * * * *", "Australia/Lord_Howe", "2026-10-04 01:15", []string{"10-04 03:00 +11"}},
		{"end of a leap year", "0 * 1 1 *", "Europe/Berlin", "2040-12-30 12:00", []string{"01-01 00:00 CET"}},
		{"two skipped times", "15,45 2 * * *", "Europe/Berlin", "2026-03-28 12:00", []string{"03-29 03:15 CEST", "03-29 03:45 CEST", "03-30 02:15 CEST"}},
		{"rule as zone", "0 6 1 1,7 *", "AAA-1BBB,M4.2.0,M9.2.0", "2026-02-01 00:00", []string{"07-01 06:00 BBB", "01-01 06:00 AAA"}},
		{"first Sunday", "0 4 1-7 * */7", "UTC", "2037-01-05 00:00", []string{"02-01 04:00 UTC", "03-01 04:00 UTC", "04-05 04:00 UTC"}},
		{"Mondays with an odd date", "0 0 */2 * 1", "UTC", "2026-12-01 12:00", []string{"12-07 00:00 UTC", "12-21 00:00 UTC"}},
		{"later star restricts", "0 0 1,* * 1", "UTC", "2026-12-01 12:00", []string{"12-02 00:00 UTC"}},
		{"leap day on a Sunday", "0 0 29 2 */7", "UTC", "2033-01-01 00:00", []string{"02-29 00:00 UTC", "02-29 00:00 UTC"}},
		{"step of a whole hour", "*/60 * * * *", "UTC", "2026-12-01 12:10", []string{"12-01 13:00 UTC", "12-01 14:00 UTC"}},
		{"long steps", "5-10/30 */24 */31 */12 *", "UTC", "2026-12-01 12:10", []string{"01-01 00:05 UTC", "01-01 00:05 UTC"}},
		{"word", "@weekly", "UTC", "2026-12-01 12:10", []string{"12-06 00:00 UTC"}},
		{"leap day", "0 0 29 2 *", "UTC", "2026-01-01 00:00", []string{"02-29 00:00 UTC", "02-29 00:00 UTC"}},
		{"either day suffices", "0 0 1 * 1", "UTC", "2026-12-25 12:00", []string{"12-28 00:00 UTC", "01-01 00:00 UTC"}},
		{"working days", "0 2 * * 1-5", "+05:30", "2026-12-25 12:00", []string{"12-28 02:00 +05:30", "12-29 02:00 +05:30"}},
		{"interval ignores the clock", "24h", "Europe/Berlin", "2026-03-28 12:00", []string{"03-29 13:00 CEST", "03-30 13:00 CEST"}},
	} {
		when := at(t, c.zone, c.from)
		s, err := Parse(c.every, c.zone, when)
		if err != nil {
			t.Fatal(c.name, err)
		}
		var got []string
		for range c.want {
			when = s.Next(when)
			got = append(got, when.Format("01-02 15:04 MST"))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestInvalidScheduleError(t *testing.T) {
	for _, every := range []string{"", "10ms", "-1h", "0 2 * *", "61 * * * *", "*/0 * * * *", "5-61/90 * * * *", "0 0 30 2 *", "@every 1h", "TZ=Asia/Tokyo 0 2 * * *"} {
		if _, err := Parse(every, "UTC", time.Now()); err == nil {
			t.Errorf("Parse(%q) succeeds", every)
		}
	}
}

func TestLocalZoneHasName(t *testing.T) {
	t.Setenv("TZ", ":/usr/share/zoneinfo/Asia/Tokyo")
	if got := LocalZone(); got != "Asia/Tokyo" {
		t.Errorf("LocalZone() = %q, want Asia/Tokyo", got)
	}
}

func TestInvalidFieldIsNamed(t *testing.T) {
	for every, want := range map[string]string{
		"61 * * * *":  `the minute is "61", expected 0 to 59`,
		"0 25 * * *":  `the hour is "25", expected 0 to 23`,
		"0 0 0 * *":   `the day of the month is "0", expected 1 to 31`,
		"0 0 1 foo *": `the month is "foo", expected 1 to 12`,
		"0 0 * * 1-8": `the day of the week is "1-8", expected 0 to 7`,
		"0 2 * *":     "five-field",
	} {
		if _, err := Parse(every, "UTC", time.Now()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Parse(%q) fails with %v, want %s", every, err, want)
		}
	}
}
