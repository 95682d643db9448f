package schedule

import "testing"

func TestOnlyWholeNamesCountAsFigures(t *testing.T) {
	for query, want := range map[string]bool{
		"free>1":                  true,
		"facts.load < 2":          true,
		`facts["free_memory"] >1`: true,
		"data.download":           false,
		"facts.free_disk > 1e9":   false,
		`facts.os == "freebsd"`:   false,
	} {
		if got := mentionsFigures(query); got != want {
			t.Errorf("mentionsFigures(%q) is %v; want %v", query, got, want)
		}
	}
}
