//go:build integration && unix

package scenarios

import (
	"context"
	"strings"
	"testing"
	"time"
)

// took returns the simulated time of a command line that succeeds.
func (p *projectPool) took(line string) time.Duration {
	p.t.Helper()

	began := time.Now()
	p.run(0, "%s", line)
	return time.Since(began)
}

func (p *projectPool) detach(steps string) (id string) {
	return p.run(0, "submit -q -detach -on n2 -project edit %s", steps)
}

func TestTasksTakeTurnsOnlyAtAStoredPath(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		if took := p.took("map -on n2 -project -j 2 edit sleep,10s ::: list list"); took >= 20*time.Second {
			t.Errorf("two tasks without a stored path took %v", took)
		}

		p.run(0, "submit -on n2 -project edit storepath,CMakeCache.txt")
		if took := p.took("map -on n2 -project edit checkpath,CMakeCache.txt sleep,100s ::: list list list list"); took < 400*time.Second {
			t.Errorf("four tasks at one path took only %v", took)
		}
	})
}

func TestOnlyPathsInUseMakeTasksTakeTurns(t *testing.T) {
	for file, takeTurns := range map[string]bool{"old.log": false, "README.md": false, "report.json": false, "run.sh": true, "Makefile": true} {
		t.Run(file, func(t *testing.T) {
			inProjectPool(t, func(t *testing.T, p *projectPool) {
				p.run(0, "submit -on n2 -project edit storepath,%s", file)
				took := p.took("map -on n2 -project -j 2 edit sleep,10s ::: list list")
				if (took >= 20*time.Second) != takeTurns {
					t.Errorf("two tasks of 10s took %v; want them to take turns: %t", took, takeTurns)
				}
			})
		})
	}
}

func TestTaskTakesFreePathThatAnyFileContains(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.detach("sleep,10s")
		time.Sleep(time.Second)
		p.run(0, "submit -on n2 -project edit storepath,notes.log") // at the second path

		time.Sleep(time.Minute)
		p.run(0, "submit -on n2 -project edit checkpath,notes.log")
	})
}

func TestTaskThatWaitsForItsPathLeavesItsSlotToOthers(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.run(0, "submit -on n2 -project edit storepath,CMakeCache.txt")
		p.detach("sleep,50s")
		time.Sleep(time.Second)

		var waiting string
		for range 8 {
			waiting = p.detach("checkpath,CMakeCache.txt")
		}
		time.Sleep(5 * time.Second)

		if status := p.line("status %s", waiting).stdout; !strings.Contains(status, `is waiting for another task of this project, because "CMakeCache.txt" contains`) {
			t.Errorf("status does not give the reason:\n%s", status)
		}
		if took := p.took("submit -on n2 edit list"); took > 10*time.Second {
			t.Errorf("another task waited for %v", took)
		}

		p.run(0, "cancel %s", p.detach("checkpath,CMakeCache.txt"))
		p.run(0, "wait %s", waiting)
		p.run(0, "submit -on n2 -project edit checkpath,CMakeCache.txt")
	})
}

func TestTaskWaitsForItsPathAsLongAsNecessary(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.run(0, "submit -on n2 -project edit storepath,run.sh")
		p.detach("sleep,10m")
		time.Sleep(time.Second)

		p.says(0, "map -on n2 -project edit ::: checkpath,run.sh", "to run both at once, leave that file out")
	})
}

func TestKeptDirectoryYieldsItsPath(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.run(0, "submit -on n2 -project edit storepath,run.sh")
		p.run(1, "submit -on n2 -project -keep-failed 24h edit fail")

		if took := p.took("submit -on n2 -project edit checkpath,run.sh"); took > time.Hour {
			t.Errorf("the task waited for %v", took)
		}
	})
}

func TestResultsOfAListDoNotAffectTheNextList(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.run(0, "map -on n2 -project edit sleep,1s ::: storepath,a.json storepath,b.json")

		if took := p.took("map -on n2 -project edit sleep,10s ::: list list"); took >= 20*time.Second {
			t.Errorf("two tasks of 10s took %v", took)
		}
		if got := p.line("map -on n2 -project edit sleep,1s ::: checkpath,a.json checkpath,a.json"); !strings.Contains(got.stderr, "2 of 2") {
			t.Errorf("a task got the path of an earlier task: %s", got.stderr)
		}
	})
}

func TestOnlyASerialListGetsTheUsualPath(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.run(0, "submit -on n2 -project edit storepath,old.log")

		p.run(0, "map -on n2 -project -j 1 edit ::: checkpath,old.log checkpath,old.log")
		if got := p.line("map -on n2 -project edit ::: checkpath,old.log checkpath,old.log"); !strings.Contains(got.stderr, "2 of 2") {
			t.Errorf("a task that runs side by side got the usual path: %s", got.stderr)
		}
	})
}

func TestTaskGoesWhereItsPathIsFree(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.run(0, "submit -on n2 -project edit storepath,CMakeCache.txt")
		p.detach("sleep,50s")
		time.Sleep(time.Second)

		if took := p.took("map -project edit sleep,1s ::: list list list list list list"); took > 30*time.Second {
			t.Errorf("the list took %v, although another worker was free", took)
		}
		time.Sleep(time.Minute)
	})
}

func TestStopOfWorkerUsesNoAttemptOfTaskThatWaits(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.run(0, "submit -on n2 -project edit storepath,CMakeCache.txt")
		p.detach("hang")
		time.Sleep(time.Second)

		waiting := p.run(0, "submit -q -detach -attempts 1 -on n2 -project edit checkpath,CMakeCache.txt")
		time.Sleep(2 * time.Second)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		p.must(p.Agent(2).Stop(ctx))

		p.Restart(t, 2)
		p.run(0, "wait %s", waiting)
	})
}

func TestSmallProjectStaysWithItsWorker(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.run(0, "submit -project edit storepath,CMakeCache.txt")
		for range 10 { // two equal workers have different paths
			p.run(0, "submit -project edit checkpath,CMakeCache.txt")
		}
	})
}
