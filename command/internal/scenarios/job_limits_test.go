//go:build integration

package scenarios

import (
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/membership"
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

func TestChangeReplacesNumberOfLimit(t *testing.T) {
	for _, keepers := range [][]string{nil, {"n4"}} {
		inSavingPool(t, keepers, func(t *testing.T, p *savingPool) {
			submit := func(flags string) string {
				return strings.TrimSpace(p.runWords("submit -q " + flags + " train").stdout)
			}
			later := submit("-at +1h -limit mail=10/s -limit db=1")
			schedule := submit("-every 24h -limit mail=10/s")
			plain := submit("-at +1h")

			p.wantSaid(0, "change -limit mail=5/s "+later, "limit mail=5/1s")
			p.wantSaid(0, "status "+later, "db=1,mail=5/1s")
			p.wantSaid(0, "status "+schedule, "mail=10/1s")

			p.wantSaid(0, "change -limit mail=1/s", "2 jobs now have the limit mail=1/1s")
			p.wantSaid(0, "status "+schedule, "mail=1/1s")
			p.wantStreams("change -json -limit mail=1/s", `{"changed":2}`+"\n", "")

			p.wantSaid(1, "change -limit mail=1", "none of your unfinished jobs")
			p.wantSaid(1, "change -limit mail=1 "+later, "db=1,mail=1/1s")
			p.wantSaid(1, "change -limit mail=1/s "+plain, "has no -limit")
			p.wantSaid(2, "change -limit mail=0/s", "-hold")
			p.wantSaid(2, "change -limit mail=1/s -limit db=2", "one limit")
			p.wantSaid(2, "change -limit mail=1/s -hold", "missing job")
		})
	}
}

// runRemembering runs a command as a user whose cache directory records the notes they have seen.
func (p *savingPool) runRemembering(line string) answer {
	c := p.console(submitter, "")
	c.Vars["XDG_CACHE_HOME"] = os.Getenv("XDG_CACHE_HOME")

	status := command.Run(&c.Env, strings.Fields(line))
	return answer{status, c.Out.String(), c.Err.String()}
}

func TestSubmissionWithOtherNumberMentionsChange(t *testing.T) {
	for _, keepers := range [][]string{nil, {"n4"}} {
		inSavingPool(t, keepers, func(t *testing.T, p *savingPool) {
			for _, c := range []struct{ line, hint string }{
				{"submit -at +1h -limit api=5 train", ""},
				{"submit -at +1h -limit api=5 -limit api=9/m train", ""},
				{"submit -at +1h -json -limit api=2 train", "api=2"},
				{"submit -at +1h -limit api=2 train", ""},
				{"map -at +1h -limit api=3 train ::: a", "api=3"},
			} {
				got := p.runRemembering(c.line)
				_, hint, _ := strings.Cut(got.stderr, "scagent change -limit ")
				if hint, _, _ = strings.Cut(hint, "\n"); hint != c.hint || got.status != 0 || strings.Contains(got.stdout, "limit") {
					t.Errorf("scagent %s = %+v, want the hint %q on stderr only", c.line, got, c.hint)
				}
			}
		})
	}
}

func TestLimitWithoutKeepersSaysOnceThatHostsCountApart(t *testing.T) {
	for _, c := range []struct {
		name    string
		keepers []string
		masters int
		want    int
	}{
		{"one submitter", nil, 1, 0},
		{"two submitters", nil, 2, 1},
		{"keepers", []string{"n4"}, 2, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			roles := func(i int, cfg *agent.Config) {
				switch {
				case i <= c.masters:
					cfg.Roles = []membership.Role{membership.RoleWorker, membership.RoleMaster}
				case i <= 3:
					cfg.Roles = []membership.Role{membership.RoleWorker}
				}
			}

			inSavingPool(t, c.keepers, func(t *testing.T, p *savingPool) {
				said := p.runRemembering("submit -at +1h -limit api=1 train").stderr
				said += p.runRemembering("map -at +1h -limit db=1 train ::: a").stderr
				if got := strings.Count(said, "each host counts"); got != c.want {
					t.Errorf("the note appeared %d times, want %d:\n%s", got, c.want, said)
				}
			}, roles)
		})
	}
}

func TestLimitedMapWarnsIfInputStaysOpen(t *testing.T) {
	for lines, want := range map[int]int{1: 0, 20: 1} {
		inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
			inputs, more := io.Pipe()
			c := p.console(submitter, "")
			c.Stdin = inputs
			status := make(chan int, 1)
			go func() { status <- command.Run(&c.Env, strings.Fields("map -at +1h -limit api=1 train")) }()

			for range lines {
				io.WriteString(more, "line\n")
				time.Sleep(time.Second)
			}
			more.Close()

			exit := <-status
			time.Sleep(time.Minute)
			if got := strings.Count(c.Err.String(), "waits for the end of its input"); exit != 0 || got != want {
				t.Errorf("after %d seconds of input, map = %d, %q; want %d warnings", lines, exit, &c.Err, want)
			}
		})
	}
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
