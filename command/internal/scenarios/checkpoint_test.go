//go:build integration

package scenarios

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/fulldisk"
)

func noise(n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func (p *savingPool) wantFiles(want map[string]string) {
	p.t.Helper()
	if got := readFiles(p.t, "."); !maps.Equal(got, want) {
		p.t.Errorf("the files here are %q, want %q", got, want)
	}
}

func TestNextAttemptWaitsForCheckpointOfStoppedOne(t *testing.T) {
	state := string(noise(1 << 20))

	for name, stop := range map[string]func(*savingPool, int){
		"taken back": (*savingPool).takeBack,
		"agent stopped": func(p *savingPool, i int) {
			ctx, cancel := context.WithTimeout(p.t.Context(), time.Second)
			defer cancel()
			p.must(p.Agent(i).Stop(ctx))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				p.Net.SetRate(p.Host(submitter), 256<<10)
				id := p.run(0, "submit -q -detach -checkpoint state train")

				first := p.next("")
				first.onStop <- func() { first.save(state) }
				stop(p, first.node)

				p.next(state).exit <- 0
				p.run(0, "wait %s", id)
				for i := 1; i <= 3; i++ {
					p.wantCopiesOn(i, 0)
				}
			})
		})
	}
}

func TestAttemptThatSavedDoesNotCount(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("-attempts 2")

		state := ""
		for range 2 {
			r := p.next(state)
			state += "+"
			r.save(state)
			awaitCopy()

			p.Kill(r.node)
			p.Restart(t, r.node)
		}

		// Only poison ends a task that saves, and kills its agents.
		r := p.next(state)
		r.save("poison")
		awaitCopy()
		p.Kill(r.node)

		p.scagent("wait", id)
		if got := p.status(id); got.Reason != tasks.Poison {
			t.Errorf("the task is %s: %s; want poison", got.State, got.Error)
		}
	})
}

func TestAttemptThatOnlyKeptItsCheckpointCounts(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("-attempts 2 -retry 1")
		r := p.next("")
		r.save("1")
		r.exit <- 1

		for range 2 {
			r = p.next("1")
			awaitCopy()
			p.Kill(r.node)
			p.Restart(t, r.node)
		}

		p.run(125, "wait %s", id)
		if got := p.status(id); got.State != tasks.StateLost {
			t.Errorf("the task is %s: %s; want lost", got.State, got.Error)
		}
	})
}

func TestTaskWithOneAttemptStartsOnceAndRetryContinues(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("-attempts 1")
		r := p.next("")
		r.save("1")
		awaitCopy()
		p.Kill(r.node)
		p.run(125, "wait %s", id)

		p.run(0, "retry %s", id)
		p.next("1")
	})
}

func TestOnlyChangedChunksOfCheckpointTravel(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.detach("")
		r := p.next("")
		state := noise(6 << 20)

		sent := func() int {
			before := p.Net.Traffic(p.Host(r.node)).Sent.StreamBytes
			awaitCopy()
			return p.Net.Traffic(p.Host(r.node)).Sent.StreamBytes - before
		}

		r.save(string(state))
		whole := sent()
		unchanged := sent()
		copy(state[3<<20:], "an edit")
		r.save(string(state))
		edited := sent()

		t.Logf("bytes sent: %d at first, %d without a change, %d after an edit", whole, unchanged, edited)
		if whole < len(state) || unchanged > 10<<10 || edited > len(state)/50 {
			t.Errorf("want all %d bytes at first, and then few", len(state))
		}

		p.Kill(r.node)
		p.next(string(state))
	})
}

func TestCheckpointSurvivesRestartOfMaster(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("")
		r := p.next("")
		r.save("1")
		awaitCopy()

		p.Kill(submitter)
		p.Kill(r.node)
		p.restartSubmitter()
		r = p.next("1")

		// A failure while the master is away waits with its checkpoint.
		p.Kill(submitter)
		r.save("2")
		r.exit <- 1
		time.Sleep(time.Minute)
		p.restartSubmitter()
		p.run(1, "wait %s", id)

		p.Kill(submitter)
		p.restartSubmitter()
		time.Sleep(11 * time.Minute) // files that nobody holds are gone
		p.run(0, "retry %s", id)
		p.next("2")
	})
}

func TestCheckpointSurvivesLossOfLeader(t *testing.T) {
	inSavingPool(t, []string{"n4", "n5", "n6"}, func(t *testing.T, p *savingPool) {
		id := p.detach("")
		r := p.next("")
		r.save("1")
		awaitCopy()

		for i, k := range p.Agent(submitter).Keepers(t.Context()).Keepers {
			if k.State == api.KeeperLeader {
				p.Kill(4 + i)
			}
		}
		p.Kill(r.node)

		r = p.next("1")
		r.save("2")
		awaitCopy()
		p.run(0, "fetch %s", id)
		p.wantFiles(map[string]string{"state": "2"})
	})
}

func TestDamagedCheckpointGivesWayToPreviousOne(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.detach("")
		r := p.next("")
		for _, state := range []string{"first", "previous", "newest"} {
			r.save(state)
			awaitCopy()
		}

		p.wantCopiesOn(submitter, 2)
		for _, path := range p.copiesOn(submitter) {
			if packed, _ := os.ReadFile(path); bytes.Contains(packed, []byte("newest")) {
				p.must(os.WriteFile(path, bytes.Replace(packed, []byte("newest"), []byte("broken"), 1), 0o600))
			}
		}

		p.Kill(r.node)
		p.next("previous")
	})
}

func TestFullDiskKeepsTaskAndGoodCheckpoint(t *testing.T) {
	for _, side := range []string{"master", "worker"} {
		t.Run(side, func(t *testing.T) {
			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				id := p.detach("-on n2 -retry 1")
				r := p.next("")
				r.save("1")
				awaitCopy()

				full := filepath.Join(p.stateDir(map[string]int{"master": submitter, "worker": r.node}[side]), "blobs")
				fulldisk.Fill(full)
				defer fulldisk.Free(full)
				r.save("2")
				awaitCopy()

				if status := p.run(0, "status %s", id); !strings.Contains(status, "running") || !strings.Contains(status, "is full") {
					t.Errorf("the status does not show a running task and a full disk:\n%s", status)
				}
				p.run(0, "fetch %s", id)
				p.wantFiles(map[string]string{"state": "1"})

				fulldisk.Free(full)
				awaitCopy()
				p.run(0, "fetch %s", id)
				p.wantFiles(map[string]string{"state": "2"})
				if problem := p.status(id).Checkpoint.Problem; problem != "" {
					t.Errorf("the status still has the problem %q", problem)
				}

				// The result does not wait for room.
				fulldisk.Fill(full)
				r.save("3")
				r.exit <- 0
				p.run(0, "wait %s", id)
			})
		})
	}
}

func TestStatusShowsAgeOfCheckpoint(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("-on n2")
		p.next("").save("1")
		time.Sleep(100 * time.Second)

		want := "saved 1m30s ago by attempt 1 on n2, after running for 10s"
		if status := p.run(0, "status %s", id); !strings.Contains(status, want) {
			t.Errorf("the status lacks %q:\n%s", want, status)
		}
	})
}

func TestRetryOfMapGivesEachInputItsCheckpoint(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.run(0, "map -q -detach -checkpoint {}.ckpt train ::: a b c")
		names := []string{"a.ckpt", "b.ckpt", "c.ckpt"}

		// In each round, the first remaining input succeeds.
		for round := range 3 {
			for range 3 - round {
				r := p.next("")
				name := names[r.index]
				if got, want := r.read(name), strings.Repeat(name, round); got != want {
					t.Errorf("in round %d, %s has %q, want %q", round, name, got, want)
				}

				r.write(name, r.read(name)+name)
				r.exit <- r.index - round
			}
			p.run(2-round, "wait %s", id)

			if round == 0 {
				p.run(0, "fetch %s", id)
				p.wantFiles(map[string]string{"2/b.ckpt": "b.ckpt", "3/c.ckpt": "c.ckpt"})
				if status := p.run(0, "status %s", id); !strings.Contains(status, "for 2 tasks, the oldest saved") {
					t.Errorf("the status lacks the checkpoints:\n%s", status)
				}
			}
			if round < 2 {
				p.run(0, "retry %s", id)
			}
		}
		p.wantCopiesOn(submitter, 0)
	})
}

func TestEachHostOfJobHasItsOwnCheckpoint(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("-all")
		for range 2 {
			r := p.next("")
			r.save(fmt.Sprint("of n", r.node))
			awaitCopy()
			if r.node == 3 {
				r.exit <- 1
			}
		}

		time.Sleep(time.Second)
		p.run(0, "fetch %s", id)
		p.wantFiles(map[string]string{"n2/state": "of n2", "n3/state": "of n3"})

		p.run(0, "retry %s", id)
		p.next("of n3")
	})
}

func TestCheckpointIsRemovedWithItsJob(t *testing.T) {
	keepsOneTask := func(_ int, cfg *agent.Config) { cfg.RetainTasks = 1 }

	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("")
		r := p.next("")
		r.onStop <- func() { r.save("1") }
		p.run(0, "cancel %s", id)
		p.run(130, "wait %s", id)

		runOther := func() {
			other := p.run(0, "submit -q -detach other")
			p.next("").exit <- 0
			p.run(0, "wait %s", other)
		}

		// A detached job waits for its fetch.
		runOther()
		p.wantCopiesOn(submitter, 1)

		p.run(0, "fetch %s", id)
		runOther()
		p.wantCopiesOn(submitter, 0)
	}, keepsOneTask)
}

func TestCheckpointWithoutJournalEndsWithItsTask(t *testing.T) {
	withoutJournal := func(_ int, cfg *agent.Config) { cfg.StateDir = "" }

	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("-retry 1")
		r := p.next("")
		r.save("1")
		r.exit <- 1

		p.next("1").exit <- 1
		p.run(1, "wait %s", id)
		if saved := p.status(id).Checkpoint; saved != nil {
			t.Errorf("the ended task has the checkpoint %+v, want none", saved)
		}
	}, withoutJournal)
}

func TestBadCheckpointFlagsAreOneLine(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		for line, want := range map[string]string{
			"submit -checkpoint /tmp/x train":                   "points outside the work directory",
			"submit -checkpoint . train":                        "the work directory itself",
			"submit -checkpoint *.pt train":                     "not a pattern",
			"submit -checkpoint-every 1m train":                 "needs -checkpoint",
			"submit -checkpoint x -checkpoint-every 0s train":   "expected at least 100ms",
			"submit -checkpoint x -dir /tmp train":              "-checkpoint can't be used with -dir",
			"submit -checkpoint x -func f":                      "-checkpoint can't be used with -func",
			"map -checkpoint {} -dir /tmp/{} train ::: a":       "-checkpoint can't be used with -dir",
			"map -detach -checkpoint {}.pt train ::: ../parent": "points outside the work directory",
		} {
			if said := p.run(125, "%s", line); !isErrorWithHint(said, want) {
				t.Errorf("scagent %s says %q, want one error with %q and a hint", line, said, want)
			}
		}
	})
}

func TestCheckpointWithMoreRunningTimeWins(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("")
		older := p.next("")
		older.save("base")
		awaitCopy()

		for _, other := range []int{submitter, 5 - older.node} {
			p.Cut(older.node, other)
		}
		younger := p.next("base")
		younger.save("younger")
		older.save("older")
		awaitCopy()

		p.Net.HealAll()
		time.Sleep(time.Minute)
		older.save("older again")
		awaitCopy()
		younger.save("younger again")
		time.Sleep(time.Second)

		p.run(0, "fetch %s", id)
		p.wantFiles(map[string]string{"state": "older again"})
	})
}

func TestFetchPutsResultsOfMapWhereMapDoes(t *testing.T) {
	for flags, want := range map[string]map[string]string{
		"-out {}.out -checkpoint state": {"a.out": "result"},
		"-out {}.o* -checkpoint state":  {"a.out": "result"},
		"-out {}.out -out log":          {"a.out": "result", "1/log": "log"},
	} {
		t.Run(flags, func(t *testing.T) {
			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				id := p.run(0, "map -q -detach %s train ::: a", flags)

				r := p.next("")
				r.write("a.out", "result")
				r.write("log", "log")
				r.exit <- 0

				p.run(0, "wait %s", id)
				p.run(0, "fetch %s", id)
				p.wantFiles(want)
			})
		})
	}
}
