//go:build integration && linux

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/test/chaos/nemesis"
)

func TestNeedlessAndOutlivingAttemptsAreReported(t *testing.T) {
	at := func(seconds int) time.Time { return time.Unix(int64(seconds), 0) }
	fault := func(kind nemesis.Kind, node string, from, to int) period { return period{kind, node, at(from), at(to)} }
	const needless, outliving = "attempt 2 started although w1", "attempt 2 ran on w2"

	// Attempt 1 runs on w1 from 0 to 200 s, and ends the task. At 100 s its patience is 25 s.
	for _, c := range []struct {
		name        string
		faults      timeline
		first, last int // of attempt 2
		want        string
	}{
		{"no fault", nil, 130, 201, needless},
		{"a short outage", timeline{fault(nemesis.Offline, "w1", 100, 110)}, 130, 201, needless},
		{"a long outage", timeline{fault(nemesis.Sleep, "w1", 100, 140)}, 126, 201, ""},
		{"too early in a long outage", timeline{fault(nemesis.Sleep, "w1", 100, 140)}, 110, 201, needless},
		{"a long outage of another host", timeline{fault(nemesis.Offline, "m1", 100, 140)}, 130, 201, needless},
		{"short outages in a row", timeline{fault(nemesis.Offline, "w1", 100, 112), fault(nemesis.Sleep, "w1", 114, 126)}, 130, 201, ""},
		{"short outages apart", timeline{fault(nemesis.Offline, "w1", 100, 112), fault(nemesis.Sleep, "w1", 130, 142)}, 150, 201, needless},
		{"a take-back", timeline{fault(nemesis.TakeBack, "w1", 100, 101)}, 102, 201, ""},
		{"no stop", timeline{fault(nemesis.Sleep, "w1", 100, 140)}, 126, 230, outliving},
		{"a stop after an outage", timeline{fault(nemesis.Sleep, "w1", 100, 140), fault(nemesis.Offline, "w2", 195, 250)}, 126, 260, ""},
		{"no stop after an outage", timeline{fault(nemesis.Sleep, "w1", 100, 140), fault(nemesis.Offline, "w2", 195, 250)}, 126, 300, outliving},
	} {
		task := longTask{steps: 1000, ended: at(200), attempts: []longAttempt{
			{number: 1, worker: "w1", steps: 1000, first: at(0), last: at(200)},
			{number: 2, worker: "w2", steps: 10, first: at(c.first), last: at(c.last)},
		}}

		got := task.problems(c.faults)
		if c.want == "" && len(got) > 0 || c.want != "" && (len(got) != 1 || !strings.Contains(got[0], c.want)) {
			t.Errorf("%s: the problems are %q, want %q", c.name, got, c.want)
		}
	}
}

func TestStepsBeyondThoseNeededAreWasted(t *testing.T) {
	attempts, err := parseSteps("a 2 w2 3\na 1 w1 1\nb 1 w1 2\na 1 w1 4\na 2 w2 5\n")
	if err != nil {
		t.Fatal(err)
	}

	task := longTask{steps: 3, attempts: attempts["a"]}
	second := longAttempt{number: 2, worker: "w2", steps: 2, first: time.Unix(0, 3), last: time.Unix(0, 5)}
	if task.wasted() != 1 || len(task.attempts) != 2 || task.attempts[1] != second {
		t.Errorf("%d steps are wasted by %+v, want 1 and the second attempt %+v", task.wasted(), task.attempts, second)
	}
}
