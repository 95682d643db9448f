package guest

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestWatchPausesAndResumesWithoutFlapping(t *testing.T) {
	type phase struct {
		seconds int
		reading Reading
	}
	idle := Reading{Others: 0.1}
	busy := Reading{Others: 0.6}
	battery := Reading{OnBattery: true}

	for name, c := range map[string]struct {
		phases []phase
		want   []string // changes, with their second
	}{
		"half is allowed":  {[]phase{{600, Reading{Others: 0.5}}}, nil},
		"short burst":      {[]phase{{10, idle}, {55, Reading{Others: 1}}, {100, idle}}, nil},
		"busy for longer":  {[]phase{{10, idle}, {90, busy}, {100, idle}}, []string{"70 host-busy", "160 "}},
		"near the limit":   {slices.Repeat([]phase{{30, busy}, {30, idle}}, 20), nil},
		"short breaks":     {append([]phase{{10, idle}, {60, busy}}, slices.Repeat([]phase{{50, idle}, {5, busy}}, 20)...), []string{"70 host-busy"}},
		"start on battery": {[]phase{{20, battery}, {100, idle}}, []string{"5 on-battery", "80 "}},
		"loose plug":       {slices.Repeat([]phase{{20, idle}, {5, battery}}, 20), []string{"25 on-battery"}},
		"both causes": {
			[]phase{{100, Reading{OnBattery: true, Others: 1}}, {100, busy}, {100, idle}},
			[]string{"5 on-battery", "160 host-busy", "260 "},
		},
	} {
		var w Watch
		var changes []string
		last := ""
		second := int64(0)

		for _, p := range c.phases {
			for range p.seconds / 5 {
				second += 5
				if reason := w.Update(time.Unix(second, 0), p.reading); reason != last {
					changes = append(changes, fmt.Sprint(second, " ", reason))
					last = reason
				}
			}
		}

		if !slices.Equal(changes, c.want) {
			t.Errorf("%s: the changes are %q, want %q", name, changes, c.want)
		}
	}
}

func TestOwnTasksAreNoOtherPrograms(t *testing.T) {
	const s = time.Second
	before := times{all: 100 * s, busy: 50 * s, own: 20 * s}

	for name, c := range map[string]struct {
		now  times
		want float64
	}{
		"tasks alone":        {times{all: 110 * s, busy: 60 * s, own: 30 * s}, 0},
		"both":               {times{all: 110 * s, busy: 60 * s, own: 25 * s}, 0.5},
		"an orphan has gone": {times{all: 110 * s, busy: 55 * s, own: 1 * s}, 0.5},
		"no time has passed": {before, 0},
	} {
		if got := c.now.othersSince(before); got != c.want {
			t.Errorf("%s: the share of others is %v, want %v", name, got, c.want)
		}
	}
}
