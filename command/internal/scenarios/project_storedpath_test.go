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

		// Together they wait for more than a minute, but the path keeps changing hands.
		p.run(0, "submit -on n2 -project edit storepath,CMakeCache.txt")
		if took := p.took("map -on n2 -project edit checkpath,CMakeCache.txt sleep,40s ::: list list list list"); took < 160*time.Second {
			t.Errorf("four tasks at one path took only %v", took)
		}
	})
}

func TestOnlyBuildFilesMakeTasksTakeTurns(t *testing.T) {
	for file, takeTurns := range map[string]bool{"old.log": false, "app": false, "Makefile": true, "pyvenv.cfg": true} {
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
		p.run(0, "submit -on n2 -project edit storepath,notes") // at the second path

		time.Sleep(time.Minute)
		p.run(0, "submit -on n2 -project edit checkpath,notes")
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

func TestClientDoesNotWaitForEverForThePathOfItsServer(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.run(0, "submit -on n2 -project edit storepath,CMakeCache.txt")
		server := p.detach("hang")
		time.Sleep(time.Second)

		if took := p.took("submit -on n2 -project -slots 0 edit list"); took > 10*time.Second {
			t.Errorf("a task with -slots 0 waited for %v", took)
		}

		began := time.Now()
		p.says(0, "submit -on n2 -project edit list", "CMakeCache.txt")
		if took := time.Since(began); took < 40*time.Second || took > 70*time.Second {
			t.Errorf("the client waited for %v, want about a minute", took)
		}
		p.run(0, "cancel %s", server)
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
