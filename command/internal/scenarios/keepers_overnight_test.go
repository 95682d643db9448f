//go:build integration

package scenarios

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
)

// wantLines checks that the output of a line matches each pattern, and returns it.
func (p *savingPool) wantLines(line string, patterns ...string) string {
	p.t.Helper()
	got := p.run(0, "%s", line)
	for _, pattern := range patterns {
		if !regexp.MustCompile(`(?m)` + pattern).MatchString(got) {
			p.t.Errorf("%s lacks %q:\n%s", line, pattern, got)
		}
	}
	return got
}

// serve ends each program after the time and with the status of a function, until the test ends.
func (p *savingPool) serve(course func(*trainer) (time.Duration, int)) {
	go func() {
		for {
			select {
			case r := <-p.started:
				took, status := course(r)
				time.AfterFunc(took, func() { r.exit <- status })
			case <-p.t.Context().Done():
				return
			}
		}
	}()
}

// typeOn makes later commands use the agent of a host.
func (p *savingPool) typeOn(i int) { p.api = p.Agent(i).APIHandler() }

func fourSlots(_ int, cfg *agent.Config) { cfg.Slots = 4 }

func TestPoolListShowsOthersJobsWithoutGivingAccess(t *testing.T) {
	inSavingPool(t, []string{"n4"}, func(t *testing.T, p *savingPool) {
		private := p.run(0, "map -q -detach -keep here -name sweep -slots 2 train-secretly ::: 1 2 3 4 5")
		time.Sleep(time.Minute)
		kept := p.run(0, "submit -q -detach evaluate")
		time.Sleep(time.Second)
		p.wantLines("tasks -pool", `sweep .* `+private)

		p.typeOn(4)
		seen := p.wantLines("tasks -pool", `^\S+@n1 +sweep +8 +4 +1 +1m +-$`, `@n1 +evaluate +0 +0 +1 .* `+kept)
		seen += p.run(0, "tasks -pool -json")
		showsID := strings.Contains(seen, private[8:18]) || strings.Contains(seen, private[18:]) // it begins with the public id of n1
		if showsID || strings.Contains(seen, "secretly") {
			t.Errorf("another host sees the id or the command:\n%s", seen)
		}

		p.wantLines("tasks -pool -mine -json", `^\[\]$`)
		p.wantLines("tasks -pool -limit 1", `@n1 uses 8`)
		p.wantLines("tasks -pool -json -owner other", `^\[\]$`)

		p.Cut(1, 4)
		p.wantLines("tasks -pool", `evaluate`, `didn't respond: n1$`)
	}, fourSlots)
}

func TestSinceListsWhatHasEndedLater(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		for _, name := range []string{"long", "early", "open"} {
			p.run(0, "submit -detach %s", name)
			r := p.next("")
			if took := map[string]time.Duration{"long": 9 * time.Minute, "early": time.Second}[name]; took > 0 {
				time.AfterFunc(took, func() { r.exit <- 1 })
			}
		}
		time.Sleep(10 * time.Minute)

		owner := p.status("last").Owner
		user, _, _ := strings.Cut(owner, "@")
		clock := time.Now().Add(-5 * time.Minute).Format("15:04")

		for flags, want := range map[string]string{
			"-since 5m":                     "long open",
			"-since 5m -limit 1":            "open",
			"-state failed -since " + clock: "long",
			"-since 1d -owner " + user:      "long early open",
			"-owner " + owner:               "long early open",
			"-owner " + user + "@n2":        "",
			"-owner " + user[:len(user)-1]:  "",
		} {
			names := regexp.MustCompile(`\b(long|early|open)\b`).FindAllString(p.run(0, "tasks %s", flags), -1)
			if got := strings.Join(names, " "); got != want {
				t.Errorf("tasks %s lists %q, want %q", flags, got, want)
			}
		}

		p.run(2, "tasks -since evening")
		p.run(2, "tasks -since 2999-01-01")
	}, fourSlots)
}

func TestStatusExplainsTimesOfJobAndOfRound(t *testing.T) {
	inSavingPool(t, []string{"n4"}, func(t *testing.T, p *savingPool) {
		starts := map[int]int{}
		p.serve(func(r *trainer) (time.Duration, int) {
			if starts[r.index]++; r.index == 1 && starts[1] == 1 {
				return time.Minute, 1
			}
			return time.Duration(r.index+1) * time.Second, 0
		})

		id := p.run(0, "map -q -detach train ::: a b c")
		p.run(1, "wait %s", id)
		p.wantLines("status "+id, `median 3s, longest 1m$`, `Slowest: +1m for input b on n`, `By host: .* n\d .* n\d`, `running 21.333s, on average`)

		round := p.run(0, "retry -q %s", id)
		p.run(0, "wait %s", id)
		p.wantLines("status "+id, `median 2s, longest 3s$`)
		p.wantLines("status "+round, `Slowest: +2s for input b`)
	})
}

func TestStatusSeparatesFetchingFromSetup(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.serve(func(*trainer) (time.Duration, int) { return 7 * time.Second, 0 })
		p.must(os.WriteFile("data", noise(1<<20), 0o644))
		p.Net.SetRate(p.Host(submitter), 256<<10)

		p.run(0, "submit -in data train")
		p.wantLines("status last", `fetching [345][.\d]*s, setup 0s, running 7s$`)

		p.run(0, "submit -setup install -setup-copy train")
		p.wantLines("status last", `fetching 0s, setup 7s, running 7s$`)
	})
}

func TestPeakIsComparedWithTheNeedOfItsOwnRound(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		sizes := []int64{2 << 20, 1 << 20, 1 << 20, 8 << 20}
		p.serve(func(r *trainer) (time.Duration, int) {
			r.maxRSS, sizes = sizes[0], sizes[1:]
			return time.Second, r.index
		})

		id := p.run(0, "map -q -detach -j 1 -need memory=4MiB train ::: a b")
		p.run(1, "wait %s", id)

		p.run(1, "retry -wait -need memory=16MiB %s", id)
		p.wantLines("status "+id, `2.0 MiB in the largest process, for input a .* \(50% of the 4.0 MiB requested with -need`)

		p.run(1, "retry -wait -need memory=32MiB %s", id)
		p.wantLines("status "+id, `for input b .* \(25% of the 32 MiB requested with -need`)
	}, func(_ int, cfg *agent.Config) { cfg.Resources = tasks.Resources{tasks.Memory: 1 << 30} })
}

func TestFailedSetupDoesNotCountAsRunning(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.serve(func(*trainer) (time.Duration, int) { return 7 * time.Second, 1 })

		p.run(0, "submit -detach -on n2 -setup install -setup-copy train")
		time.Sleep(time.Minute)
		p.wantLines("status last", `setup 7s, running 0s$`)
	})
}

func TestStatusNamesTheSlowBlockOfAStream(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.serve(func(r *trainer) (time.Duration, int) { return time.Duration(r.index+1) * time.Second, 0 })
		p.stdin = "a\nb\nc\n"

		p.run(0, "map -pipe -N 1 train")
		p.wantLines("status last", `median 2s, longest 3s$`, `Slowest: +3s for .*3`)
	})
}

func TestScheduleShowsFailuresAfterSuccessAndRestart(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.run(0, "submit -q -detach -every 1m backup")
		for _, status := range []int{3, 4, 0} {
			p.next("").exit <- status
		}
		time.Sleep(time.Second)

		p.Kill(submitter)
		p.Restart(t, submitter)
		p.typeOn(submitter)
		time.Sleep(time.Second)

		p.wantLines("tasks", `; 2 failed, the latest at .*; last \w+ done$`)
		p.wantLines("status "+id, `Failed run: .* on n\d: exit status 4\nFailed run: .*: exit status 3$`)
	})
}

func TestPoolListDoesNotMissKilledCommand(t *testing.T) {
	const added = 4
	asCommand := func(i int, cfg *agent.Config) {
		if i == added {
			cfg.Temporary = true
			cfg.StateDir = ""
		}
	}

	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.Add(t)
		p.WaitMembers(t)
		p.Kill(added)
		time.Sleep(time.Minute)

		if said := p.wantLines("tasks -pool"); strings.Contains(said, "didn't respond") {
			t.Errorf("tasks -pool says %q, want no warning", said)
		}
	}, asCommand)
}
