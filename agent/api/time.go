package api

import "time"

// Time is a time whose JSON form is RFC 3339, in UTC and with nanoseconds.
type Time struct{ time.Time }

// MarshalText returns the time with all nine digits of the nanoseconds.
func (t Time) MarshalText() ([]byte, error) {
	return []byte(t.UTC().Format("2006-01-02T15:04:05.000000000Z07:00")), nil
}

// MarshalJSON returns the time as a string.
func (t Time) MarshalJSON() ([]byte, error) {
	b, _ := t.MarshalText()
	return append(append([]byte{'"'}, b...), '"'), nil
}
