package calendar

import (
	"testing"
	"time"
)

func TestStoredRangesOutOfBoundsKeepTheirTimes(t *testing.T) {
	origin := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for stored, same := range map[string]string{
		"0 24-6 * * *":    "0 0-6 * * *",
		"0 30/2 * * *":    "0 6-22/2 * * *",
		"60-10/5 1 * * *": "0,5,10 1 * * *",
		"0 12,30-2 * * *": "0 12 * * *",
		"0 4 25-0 * *":    "0 4 25-31 * *",
		"0 4 1 13-MAR *":  "0 4 1 1-3 *",
		"0 4 * * 8-2":     "0 4 * * 0-2",
		"0 4 40-2 * MON":  "0 4 * * MON",
		"*/60 22-2 * * 7": "0 22,23,0-2 * * SUN",
		"0 4-30 * * *":    "",
		"@weekly":         "0 0 * * 0",
		"15m":             "*/15 * * * *",
	} {
		got, err := ParseStored(stored, "UTC", origin)
		if (err != nil) != (same == "") {
			t.Errorf("ParseStored(%q) returned the error %v", stored, err)
		}
		if err != nil {
			continue
		}

		want, err := Parse(same, "UTC", origin)
		if err != nil {
			t.Fatal(err)
		}
		for at := origin; at.Year() == origin.Year(); at = want.Next(at) {
			if !got.Next(at).Equal(want.Next(at)) {
				t.Errorf("after %v, %q runs at %v, want %v", at, stored, got.Next(at), want.Next(at))
				break
			}
		}
	}
}

func TestNewRangesOutOfBoundsAreRejected(t *testing.T) {
	for _, text := range []string{"0 24-6 * * *", "0 30/2 * * *", "0 4 25-0 * *"} {
		if _, err := Parse(text, "UTC", time.Now()); err == nil {
			t.Errorf("Parse(%q) succeeded, want an error", text)
		}
	}
}
