package calendar

import (
	"encoding/binary"
	"fmt"
	"strings"
	"time"
	_ "time/tzdata" // small images have no zones

	"github.com/scagent/scagent/tasks/syntax/text"
)

// offsetLayout is the time layout for a zone that is given as a fixed UTC offset.
const offsetLayout = "-07:00"

// In converts t to the given time zone. name is a zone name such as Europe/Berlin, an offset such
// as +05:30, or a POSIX rule with the dates of daylight saving time, such as
// CET-1CEST,M3.5.0,M10.5.0/3. An empty name means the zone of this host. On error, t is returned
// unchanged.
func In(t time.Time, name string) (time.Time, error) {
	if name == "" {
		name = LocalZone()
	}

	if fixed, err := time.Parse(offsetLayout, name); err == nil {
		_, offset := fixed.Zone()
		return t.In(time.FixedZone(name, offset)), nil
	}
	if zone, err := time.LoadLocation(name); err == nil {
		return t.In(zone), nil
	}

	// Reject a rule without dates, because POSIX would read UTC+3 as three hours behind UTC.
	if zone := loadRule(name); zone != nil && strings.Contains(name, ",") {
		return t.In(zone), nil
	}
	return t, fmt.Errorf("unknown time zone %.80q: expected a name such as Europe/Berlin", name)
}

// ruleStart matches the abbreviation and the offset at the start of a POSIX time zone rule.
var ruleStart = text.MustCompile(`^([A-Za-z]{3,}|<[-+A-Za-z0-9]{3,}>)[-+]?([01]?[0-9]|2[0-4])([^0-9]|$)`)

// noRule is the zone abbreviation that a file from ruleFile falls back to if its rule is invalid.
const noRule = "?"

// loadRule returns the zone for a POSIX rule as described in tzset(3), or nil if the rule is
// invalid.
func loadRule(rule string) *time.Location {
	if !ruleStart.MatchString(rule) {
		return nil
	}

	zone, err := time.LoadLocationFromTZData(rule, ruleFile(rule))
	if err != nil {
		return nil
	}

	if abbreviation, _ := time.Now().In(zone).Zone(); abbreviation == noRule {
		return nil
	}
	return zone
}

// ruleFile returns a zone file (RFC 8536) with a rule and no transitions. Package time reads rules only from such files.
func ruleFile(rule string) []byte {
	block := append([]byte("TZif2"), make([]byte, 15+4*4)...) // reserved bytes, and four counts of 0
	block = binary.BigEndian.AppendUint32(block, 1)           // types of local time
	block = binary.BigEndian.AppendUint32(block, 2)           // bytes of abbreviations
	block = append(block, make([]byte, 6)...)                 // the type
	block = append(block, noRule+"\x00"...)

	return fmt.Appendf(nil, "%s%s\n%s\n", block, block, rule) // one block for version 1, and one for version 2
}

// comparedYears is how far ahead two zones are compared. After that period the days of the week
// repeat, and so do the dates of daylight saving time.
const comparedYears = 28

// agree reports whether zones a and b have the same local time at from and at all later times.
func agree(a, b *time.Location, from time.Time) bool {
	return agreeAtChanges(a, b, from) && agreeAtChanges(b, a, from)
}

// agreeAtChanges reports whether b has the same UTC offset as a, both at from and whenever a's
// offset changes later.
func agreeAtChanges(a, b *time.Location, from time.Time) bool {
	until := from.AddDate(comparedYears, 0, 0)
	for t := from.In(a); !t.IsZero() && t.Before(until); t = offsetEnd(t) {
		if offsetAt(t) != offsetAt(t.In(b)) {
			return false
		}
	}
	return true
}

// summerTimeZones lists one zone for each daylight saving rule that is in use.
var summerTimeZones = []string{
	"Europe/Berlin", "Europe/London", "Europe/Athens", "Europe/Chisinau", "Atlantic/Azores",
	"America/New_York", "America/Chicago", "America/Denver", "America/Los_Angeles", "America/Anchorage", "America/Adak",
	"America/Halifax", "America/St_Johns", "America/Miquelon", "America/Nuuk", "America/Havana", "America/Santiago",
	"Africa/Cairo", "Africa/Casablanca", "Asia/Beirut", "Asia/Gaza", "Asia/Jerusalem",
	"Australia/Sydney", "Australia/Adelaide", "Australia/Lord_Howe", "Antarctica/Troll",
	"Pacific/Auckland", "Pacific/Chatham", "Pacific/Easter", "Pacific/Norfolk",
}

// equivalentZone returns a fixed offset or a zone name that agrees with zone from now on, or "" if
// there is none. Agents of all versions understand these two forms.
func equivalentZone(zone *time.Location, now time.Time) string {
	if agree(zone, time.UTC, now) {
		return "UTC"
	}

	offset := now.In(zone).Format(offsetLayout)
	for _, name := range append([]string{offset}, summerTimeZones...) {
		t, err := In(now, name)
		if err == nil && agree(zone, t.Location(), now) {
			return name
		}
	}
	return ""
}
