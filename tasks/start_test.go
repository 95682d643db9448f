package tasks_test

import (
	"testing"

	. "github.com/scagent/scagent/tasks"
)

func TestParseHalt(t *testing.T) {
	for s, want := range map[string]Halt{
		"now,fail=1": {Now: true, What: "fail", Count: 1}, "soon,fail=12": {What: "fail", Count: 12},
		"soon,fail=30%": {What: "fail", Percent: 30}, "now,fail=100%": {Now: true, What: "fail", Percent: 100},
		"now,success=1": {Now: true, What: "success", Count: 1}, "soon,done=50%": {What: "done", Percent: 50},
		"": {}, "now": {}, "now,fail=0": {}, "later,fail=1": {}, "now,fail=101%": {}, "now,lost=1": {}, "now,fail=": {}, "now,fail=-1": {}, "never,fail=1": {},
	} {
		if got, err := ParseHalt(s); got != want || (err == nil) != (want != Halt{}) {
			t.Errorf("ParseHalt(%q) = %+v, %v; want %+v", s, got, err, want)
		}
	}
	if h, err := ParseHalt("never"); h != (Halt{}) || err != nil {
		t.Errorf("never is %+v, %v", h, err)
	}
}

func TestHaltPercentage(t *testing.T) {
	for _, c := range []struct {
		halt          string
		total         int
		failed, ended int
		want          bool
	}{
		{"never", 100, 100, 100, false},
		{"soon,fail=2", 100, 1, 1, false}, {"soon,fail=2", 100, 2, 100, true},
		{"soon,fail=10%", 100, 9, 9, false}, {"soon,fail=10%", 100, 10, 10, true},
		{"soon,fail=10%", 4, 0, 3, false}, {"soon,fail=10%", 4, 1, 1, true},
		{"soon,fail=20%", 11, 2, 2, false}, {"soon,fail=20%", 11, 3, 3, true},
		{"soon,fail=10%", -1, 1000, 1000, false},
		{"now,success=1", 9, 3, 3, false}, {"now,success=1", 9, 3, 4, true},
		{"now,done=50%", 4, 1, 1, false}, {"now,done=50%", 4, 0, 2, true},
	} {
		h, err := ParseHalt(c.halt)
		if err != nil {
			t.Fatal(err)
		}
		if got := h.Reached(c.failed, c.ended, c.total) != ""; got != c.want {
			t.Errorf("%s of %d, with %d of %d failed: %v, want %v", c.halt, c.total, c.failed, c.ended, got, c.want)
		}
	}
}
