//go:build integration

package scenarios

import (
	"strings"
	"testing"
	"time"
)

func TestHostsShareLimitThroughKeepers(t *testing.T) {
	inSavingPool(t, []string{"n4"}, func(t *testing.T, p *savingPool) {
		list := p.open("map -limit api=1 train ::: a b")
		first := p.next("")

		p.typeOn(4)
		single := openOn(p.console(4, ""), "submit -limit api=1 train")
		time.Sleep(time.Minute)
		if n := len(p.started); n > 0 {
			t.Fatalf("%d further tasks have started", n)
		}
		p.wantSaid(0, "status last", "limit api=1 is reached: 1 running")

		first.exit <- 0
		p.endNext("", 0)
		p.endNext("", 7)
		if listStatus, singleStatus := <-list.status, <-single.status; listStatus != 0 || singleStatus != 7 {
			t.Errorf("map exited with %d and submit with %d, want 0 and 7", listStatus, singleStatus)
		}
	})
}

func TestLimitRejectsJobsThatAreNotCounted(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		for line, want := range map[string]string{
			"submit -limit api train":                      "NAME=N",
			"submit -limit api=1 -keep here train":         "-keep here",
			"map -limit c-{}=1 train ::: a":                "can't contain placeholders",
			"retry -limit api=1 last":                      "keeps its job's limits",
			"map -limit api=1 -pipe train":                 "-limit",
			"map -limit a=1 -joblog j -resume train ::: a": "scagent retry",
			"calls -py f.py:f -limit api=1":                "max_workers",
		} {
			if got := p.runWords(line); got.status == 0 || !strings.Contains(got.stdout+got.stderr, want) {
				t.Errorf("scagent %s = %+v, want an error with %q", line, got, want)
			}
		}
	})
}

func TestSecondScheduleWithOneNameWarns(t *testing.T) {
	for _, keepers := range [][]string{nil, {"n4"}} {
		inSavingPool(t, keepers, func(t *testing.T, p *savingPool) {
			p.run(0, "submit -q -at +1h -name nightly train") // no schedule
			first := p.runWords("submit -q -every 24h -name nightly train")
			if first.stderr != "" {
				t.Errorf("the first schedule got a message: %s", first.stderr)
			}

			id := strings.TrimSpace(first.stdout)
			second := p.runWords("map -q -every 12h -name nightly train ::: a")
			_, remedy, _ := strings.Cut(strings.TrimSpace(second.stderr), "scagent ")
			if short := strings.TrimPrefix(remedy, "cancel "); short == "" || !strings.HasSuffix(id, short) {
				t.Fatalf("the second schedule got %q, want a command that cancels %s", second.stderr, id)
			}

			p.run(0, "%s", remedy)
			p.run(0, "cancel %s", strings.TrimSpace(second.stdout))
			if third := p.runWords("submit -q -every 6h -name nightly train"); third.stderr != "" {
				t.Errorf("after the cancellations, a schedule got a message: %s", third.stderr)
			}
		})
	}
}
