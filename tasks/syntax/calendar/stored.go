package calendar

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// fieldBounds has the lowest and the highest value of each field.
var fieldBounds = [fieldCount]struct{ low, high int }{{0, 59}, {0, 23}, {1, 31}, {1, 12}, {0, 7}}

// valueNames has the names of the values of a field, from the lowest up.
var valueNames = [fieldCount][]string{
	monthField:   {"jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"},
	weekdayField: {"sun", "mon", "tue", "wed", "thu", "fri", "sat"},
}

// ParseStored is like Parse, but for a schedule that an agent has already accepted. Up to release
// 11, that includes some ranges that are out of bounds, such as the hours 24-6. They keep their times.
func ParseStored(text, zone string, origin time.Time) (*Schedule, error) {
	fields := strings.Fields(text)
	if len(fields) != fieldCount {
		return Parse(text, zone, origin)
	}

	for position, field := range fields {
		items := strings.Split(field, ",")
		for i, item := range items {
			items[i] = withinBounds(position, item)
		}
		fields[position] = strings.Join(items, ",")
	}
	return Parse(strings.Join(fields, " "), zone, origin)
}

// withinBounds replaces a range that starts too high or ends too low with the list of values that
// it had in release 11. There it wrapped around, so the hours 24-6 are 0 to 6. Other items of a
// field are returned unchanged.
func withinBounds(position int, item string) string {
	low, high := fieldBounds[position].low, fieldBounds[position].high
	span, stepText, _ := strings.Cut(item, "/")
	startText, endText, _ := strings.Cut(span, "-")

	start, startErr := valueOf(position, startText)
	end, endErr := valueOf(position, cmp.Or(endText, strconv.Itoa(high)))
	step, stepErr := strconv.Atoi(cmp.Or(stepText, "1"))
	if cmp.Or(startErr, endErr, stepErr) != nil {
		return item
	}

	isOutOfBounds := start > high || end < low
	if !isOutOfBounds || end > high || step < 1 {
		return item
	}

	size := high - low + 1
	var values []string
	for value := start; value <= end+size; value += min(step, size) {
		values = append(values, strconv.Itoa((value-low)%size+low))
	}
	return cmp.Or(strings.Join(values, ","), ",") // a lone comma is an empty list
}

// valueOf parses a number, or the name of a month or weekday.
func valueOf(position int, text string) (int, error) {
	if i := slices.Index(valueNames[position], strings.ToLower(text)); i >= 0 {
		return fieldBounds[position].low + i, nil
	}
	return strconv.Atoi(text)
}
