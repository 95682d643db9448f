package calendar

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	cron "github.com/netresearch/go-cron"
)

// The positions of the fields of cron.
const (
	minuteField = iota
	hourField
	dayField
	monthField
	weekdayField
	fieldCount
)

const (
	// searchYears is the longest possible gap between two matching days, which occurs for February
	// 29 on a given day of the week.
	searchYears = 40
	// starBit is the bit by which the library marks a field that contains a plain *.
	starBit = 1 << 63
)

// firstValues has the value at which * begins in each field.
var firstValues = [fieldCount]string{"0", "0", "1", "1", "0"}

// fieldTexts has the name and the usual values of each field.
var fieldTexts = [fieldCount]struct{ name, values string }{
	{"minute", "0 to 59"},
	{"hour", "0 to 23"},
	{"day of the month", "1 to 31"},
	{"month", "1 to 12"},
	{"day of the week", "0 to 7"},
}

var errFields = errors.New("expected a duration such as 15m, or a five-field cron schedule such as '0 2 * * 1-5'")

// parseFields parses a cron expression, or a word such as @daily. The result operates on local
// clock readings represented in UTC, as clockOf returns them.
func parseFields(text string) (*cron.SpecSchedule, error) {
	fields := strings.Fields(text)
	eitherDay := false
	if len(fields) == fieldCount {
		eitherDay = restricts(fields[dayField]) && restricts(fields[weekdayField])
		for position, field := range fields {
			fields[position] = withoutLongSteps(position, field)
			if !isValid(position, fields[position]) {
				text := fieldTexts[position]
				return nil, fmt.Errorf("the %s is %.40q, expected %s, *, or a list, range or step", text.name, field, text.values)
			}
		}
	}

	spec, err := parseSpec(fields)
	if err != nil {
		return nil, err
	}

	spec.Dom &^= starBit
	spec.Dow &^= starBit
	spec.DowOrDom = eitherDay
	spec.MaxSearchYears = searchYears
	return spec, nil
}

// parseSpec parses fields with the cron library, in UTC.
func parseSpec(fields []string) (*cron.SpecSchedule, error) {
	parsed, err := cron.ParseStandard("TZ=UTC " + strings.Join(fields, " "))
	spec, ok := parsed.(*cron.SpecSchedule)
	if err != nil || !ok {
		return nil, errFields
	}
	return spec, nil
}

// restricts reports whether cron counts a day field as restricted. Only the first character decides, so */7 is not.
// If both day fields are restricted, a day must match one of them, and otherwise both.
func restricts(field string) bool { return field[0] != '*' && field[0] != '?' }

// DaysChangedSinceRelease3 reports whether release 3 combined the two day fields of the cron
// expression text differently from this release. Release 3 treated a field as unrestricted if it
// contained a * without a step anywhere.
func DaysChangedSinceRelease3(text string) bool {
	fields := strings.Fields(text)
	if len(fields) != fieldCount {
		return false
	}

	spec, err := parseSpec(fields)
	if err != nil { // release 3 rejected it
		return false
	}

	eitherDayBefore := (spec.Dom|spec.Dow)&starBit == 0
	eitherDay := restricts(fields[dayField]) && restricts(fields[weekdayField])
	return eitherDay != eitherDayBefore
}

// withoutLongSteps replaces each range whose step goes past its end, such as */60, with its first
// value. That is how cron interprets such a range, but the library rejects it.
func withoutLongSteps(position int, field string) string {
	items := strings.Split(field, ",")
	for i, item := range items {
		span, stepText, _ := strings.Cut(item, "/")
		step, err := strconv.Atoi(stepText)
		if err != nil || step < 1 {
			continue
		}

		stepIsTooLong := !isValid(position, item) && isValid(position, span+"/1")
		if !stepIsTooLong {
			continue
		}

		first, _, _ := strings.Cut(span, "-")
		if first == "*" || first == "?" {
			first = firstValues[position]
		}
		items[i] = first
	}
	return strings.Join(items, ",")
}

// isValid reports whether the library accepts a field at a position.
func isValid(position int, field string) bool {
	fields := slices.Repeat([]string{"*"}, fieldCount)
	fields[position] = field
	_, err := parseSpec(fields)
	return err == nil
}
