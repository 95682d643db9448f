//go:build integration

package agent_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
)

var smallPipePool = pipeShape{masters: 1, workers: 2}

func inPipePool(t *testing.T, shape pipeShape, test func(t *testing.T, p *pipePool)) {
	synctest.Test(t, func(t *testing.T) { test(t, newPipePool(t, shape)) })
}

// forRunAndBatch runs a test for jobs of one task and of two.
func forRunAndBatch(t *testing.T, test func(t *testing.T, p *pipePool, width int)) {
	for name, width := range map[string]int{"run": 1, "batch": 2} {
		t.Run(name, func(t *testing.T) {
			inPipePool(t, smallPipePool, func(t *testing.T, p *pipePool) { test(t, p, width) })
		})
	}
}

func (p *pipePool) wantRuns(want int, files ...string) {
	p.t.Helper()
	for _, file := range files {
		if got := len(p.runsOf(file)); got != want {
			p.t.Errorf("%s was made %d times, want %d", file, got, want)
		}
	}
}

// awaitReason returns when the first task of a step waits for a reason that the owner of the files has given.
func (p *pipePool) awaitReason(s *pipeStep, code tasks.WaitCode) {
	p.t.Helper()
	for range 120 {
		time.Sleep(time.Second)
		job, err := p.jobsOf(s).Get(p.t.Context(), s.id)
		p.must(err)
		if wait := job.Tasks[0].Wait; wait.Is(code) && wait.Detail == "" {
			return
		}
	}
	p.t.Fatalf("step %s never waited for %q:\n%s", s.name, code, p.describe(s))
}

func (p *pipePool) wantFailure(s *pipeStep, text string) {
	p.t.Helper()
	job, _ := p.wait(s)
	if job.Failed != 1 || !strings.Contains(job.Tasks[0].Error, text) {
		p.t.Fatalf("want a failure with %q:\n%s", text, p.describe(s))
	}
}

// awayFrom returns a target without the holder of a file.
func (p *pipePool) awayFrom(file string) tasks.Target {
	return tasks.Target{Except: []string{fmt.Sprint("n", p.lastRun(file).worker)}}
}

func TestRemakeReplacesLostFile(t *testing.T) {
	losses := map[string]func(*pipePool, int){
		"killed":  (*pipePool).Kill,
		"deleted": (*pipePool).deleteBlobs,
		"damaged": (*pipePool).damageBlobs,
		"silent":  func(p *pipePool, i int) { p.silence(i) },
		"left":    func(p *pipePool, i int) { p.must(p.Agent(i).Stop(p.t.Context())) },
	}
	for name, lose := range losses {
		t.Run(name, func(t *testing.T) {
			inPipePool(t, smallPipePool, func(t *testing.T, p *pipePool) {
				a := p.run(&pipeStep{name: "a", lasts: 5 * time.Second})
				lose(p, p.lastRun("a0").worker)

				b := p.submit(&pipeStep{name: "b", from: a, returns: true, target: p.awayFrom("a0"), options: tasks.Options{Attempts: 1}})
				p.awaitReason(b, tasks.WaitRemake)
				p.finish(b)
				p.finish(a)

				p.wantRuns(2, "a0")
				p.wantRuns(1, "b0")
				if got := p.lastRun("b0").saw["a0"]; got != 1 {
					t.Errorf("b0 saw version %d of a0, want the new one", got)
				}
			})
		})
	}
}

func TestRemakeWaitsForBrieflySilentHolder(t *testing.T) {
	inPipePool(t, smallPipePool, func(t *testing.T, p *pipePool) {
		a := p.run(&pipeStep{name: "a"})
		holder := p.lastRun("a0").worker
		p.Kill(holder)

		b := p.submit(&pipeStep{name: "b", from: a, target: p.awayFrom("a0")})
		p.awaitReason(b, tasks.WaitHolder)
		time.Sleep(15 * time.Second)
		p.Restart(t, holder)

		p.finish(b)
		p.wantRuns(1, "a0")
	})
}

func TestRemakeIsSharedAndOnlyForNeededFiles(t *testing.T) {
	inPipePool(t, pipeShape{masters: 2, workers: 2}, func(t *testing.T, p *pipePool) {
		a := p.run(&pipeStep{name: "a", width: 3, lasts: time.Second})
		p.deleteAllBlobs()

		b := p.submit(&pipeStep{name: "b", from: a, only: "a1", width: 8})
		c := p.submit(&pipeStep{name: "c", from: a, only: "a1", master: 2})
		p.finish(b)
		p.finish(c)
		p.finish(a)

		p.wantRuns(2, "a1")
		p.wantRuns(1, "a0", "a2")
	})
}

func TestRemakeRecursesAfterRestart(t *testing.T) {
	forRunAndBatch(t, func(t *testing.T, p *pipePool, width int) {
		a := p.run(&pipeStep{name: "a", width: width, returns: true})
		b := p.run(&pipeStep{name: "b", width: width, from: a})
		c := p.run(&pipeStep{name: "c", width: width, from: b})
		sent := p.run(&pipeStep{name: "x", width: width})
		p.must(p.jobsOf(a).DropFiles(t.Context(), a.id))

		p.Kill(1)
		p.Restart(t, 1)
		time.Sleep(blob.Grace + time.Minute) // the master removes what no job holds
		p.deleteAllBlobs()

		p.run(&pipeStep{name: "d", from: c})
		p.run(&pipeStep{name: "y", from: sent})
		p.wantRuns(1, "a0")
		p.wantRuns(2, "b0", "c0", "x0")

		if job, _ := p.wait(c); len(*job.Retries) != 1 {
			t.Errorf("c has the rounds %v, want one for all its tasks", *job.Retries)
		}
	})
}

func TestRemakeSurvivesItsOwner(t *testing.T) {
	shapes := map[string]pipeShape{"master": smallPipePool, "leader": {masters: 3, workers: 2, keepers: true}}
	for name, shape := range shapes {
		t.Run(name, func(t *testing.T) {
			inPipePool(t, shape, func(t *testing.T, p *pipePool) {
				a := p.run(&pipeStep{name: "a", lasts: 20 * time.Second})
				b := p.run(&pipeStep{name: "b", from: a, width: 2})
				p.deleteAllBlobs()

				c := p.submit(&pipeStep{name: "c", from: b})
				p.awaitReason(b, tasks.WaitRemake)
				owner := p.owner()
				p.Kill(owner)
				time.Sleep(10 * time.Second)
				p.Restart(t, owner)

				p.finish(c)
				p.wantRuns(2, "a0", "b0", "b1")
			})
		})
	}
}

func TestRemakeIsBounded(t *testing.T) {
	inPipePool(t, smallPipePool, func(t *testing.T, p *pipePool) {
		a := p.run(&pipeStep{name: "a"})
		for range 5 {
			p.deleteAllBlobs()
			p.run(&pipeStep{name: "b", from: a})
		}

		p.deleteAllBlobs()
		p.wantFailure(p.submit(&pipeStep{name: "b", from: a}), "already recreated them 5 times")
		p.wantRuns(6, "a0")
	})
}

func (p *pipePool) setFailing(step string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failing = step
}

func TestRemakeThatFailsEndsConsumerAtOnce(t *testing.T) {
	inPipePool(t, pipeShape{masters: 2, workers: 2}, func(t *testing.T, p *pipePool) {
		a := p.run(&pipeStep{name: "a"})
		b := p.run(&pipeStep{name: "b", from: a})
		p.deleteAllBlobs()
		p.setFailing("a")
		c := p.submit(&pipeStep{name: "c", from: b, master: 2})
		p.wantFailure(c, "failed to recreate them")

		job, _ := p.wait(c)
		if task, err := p.Agent(2).Task(job.Tasks[0].ID); err != nil || len(task.Past) != 1 {
			t.Errorf("c has the attempts %v, want one; error: %v", task.Past, err)
		}

		p.setFailing("")
		p.must(p.jobsOf(c).Retry(t.Context(), c.id, agent.RetrySpec{}))
		p.finish(c)
	})
}

func TestRemakeThatFailsKeepsEarlierResult(t *testing.T) {
	forRunAndBatch(t, func(t *testing.T, p *pipePool, width int) {
		a := p.run(&pipeStep{name: "a", width: width, reports: true, lasts: 10 * time.Second})
		wantResult := func(when string) {
			paths, err := p.jobsOf(a).FetchMatching(t.Context(), a.id, t.TempDir(), "report")
			if err != nil || len(paths) != width {
				t.Fatalf("FetchMatching %s = %v, %v; want %d files", when, paths, err, width)
			}
			p.finish(a)
		}

		p.deleteAllBlobs()
		p.setFailing("a")
		b := p.submit(&pipeStep{name: "b", from: a})
		p.awaitReason(b, tasks.WaitRemake)

		var states []tasks.State
		for r, err := range p.jobsOf(a).Results(t.Context(), a.id) {
			p.must(err)
			states = append(states, r.State)
		}
		if len(states) != width || states[0] != tasks.StateDone {
			t.Errorf("a follower of the round gets %v, want %d successes", states, width)
		}
		wantResult("after the round")
		p.wantFailure(b, "failed to recreate them")

		if _, err := p.jobsOf(a).FetchMatching(t.Context(), a.id, t.TempDir(), "a0"); err == nil {
			t.Error("FetchMatching of the lost file has succeeded")
		}
		p.Kill(1)
		p.Restart(t, 1)
		wantResult("after a restart")
	})
}

func TestRemakeLetsWaitingTaskBeCancelled(t *testing.T) {
	inPipePool(t, smallPipePool, func(t *testing.T, p *pipePool) {
		a := p.run(&pipeStep{name: "a", lasts: 30 * time.Second})
		p.deleteAllBlobs()
		b := p.submit(&pipeStep{name: "b", from: a, target: tasks.On("n2")})
		p.awaitReason(b, tasks.WaitRemake)

		_, err := p.jobsOf(b).Cancel(t.Context(), b.id)
		p.must(err)
		p.finish(a)
		time.Sleep(10 * time.Second)

		if job, _ := p.wait(b); job.Cancelled != 1 {
			t.Errorf("want b cancelled:\n%s", p.describe(b))
		}
		p.wantRuns(0, "b0")
	})
}

func TestRemakeIsNotForWorkerThatCannotReachHolder(t *testing.T) {
	inPipePool(t, smallPipePool, func(t *testing.T, p *pipePool) {
		a := p.run(&pipeStep{name: "a"})
		p.Cut(2, 3)
		p.run(&pipeStep{name: "b", from: a, width: 4, lasts: time.Second})
		p.wantRuns(1, "a0")
	})
}

func TestRemakeKeepsJobsOnlyWhileNeeded(t *testing.T) {
	forRunAndBatch(t, func(t *testing.T, p *pipePool, width int) {
		a := p.run(&pipeStep{name: "a", width: width})
		b := p.run(&pipeStep{name: "b", width: width, from: a})
		c := p.submit(&pipeStep{name: "c", from: b, target: tasks.Target{Where: `name == "n4"`, N: 1}})

		p.must(p.Agent(1).SetRetain(time.Nanosecond, 1, 0))
		time.Sleep(blob.Grace + time.Minute)
		p.must(p.Agent(1).SetRetain(time.Minute, 100, 1<<30))
		p.deleteAllBlobs()
		p.Add(t)
		p.finish(c)

		time.Sleep(blob.Grace + 2*time.Minute)
		if _, err := p.Agent(1).Run(a.id); !errors.Is(err, tasks.ErrUnknown) {
			t.Errorf("Run of the first step = %v, want it removed", err)
		}
		if held := p.Agent(1).BlobStats().Held; held != 0 {
			t.Errorf("the master still holds %d blobs", held)
		}
	})
}

func TestRemakeServesFetch(t *testing.T) {
	inPipePool(t, pipeShape{masters: 2, workers: 2}, func(t *testing.T, p *pipePool) {
		a := p.run(&pipeStep{name: "a", width: 4, lasts: time.Second})
		p.deleteBlobs(3)
		p.Kill(4)

		paths, err := p.Agent(2).Jobs().FetchMatching(t.Context(), a.id, t.TempDir(), "a[012]")
		if err != nil || len(paths) != 3 {
			t.Fatalf("FetchMatching = %v, %v; want 3 files", paths, err)
		}
		for _, path := range paths {
			if got := p.versionOf(path); got != 1 {
				t.Errorf("%s has version %d, want the new one", path, got)
			}
		}
		p.wantRuns(1, "a3")
	})
}

func TestRestartedHolderUsesItsOwnTempFile(t *testing.T) {
	inPipePool(t, pipeShape{masters: 1, workers: 1}, func(t *testing.T, p *pipePool) {
		a := p.run(&pipeStep{name: "a"})
		p.Kill(2)
		p.Restart(t, 2)

		p.run(&pipeStep{name: "b", from: a})
		p.wantRuns(1, "a0")
	})
}

func TestRemakeServesFurtherAttemptBesideSilentOne(t *testing.T) {
	inPipePool(t, smallPipePool, func(t *testing.T, p *pipePool) {
		a := p.run(&pipeStep{name: "a"})
		holder := p.lastRun("a0").worker
		atHolder := tasks.Target{Prefer: fmt.Sprintf("name == 'n%d'", holder)}
		b := p.submit(&pipeStep{name: "b", from: a, lasts: 10 * time.Second, target: atHolder})
		time.Sleep(5 * time.Second)
		p.silence(holder)

		p.finish(b)
		p.wantRuns(2, "a0")
	})
}

func TestTaskRunsAgainIfItsResultIsDeletedOnWorker(t *testing.T) {
	inPipePool(t, pipeShape{masters: 1, workers: 1}, func(t *testing.T, p *pipePool) {
		a := p.submit(&pipeStep{name: "a", returns: true, lasts: 2 * time.Second})
		time.Sleep(time.Second)
		p.Kill(1)
		time.Sleep(2 * time.Second)
		p.deleteBlobs(2)
		p.Restart(t, 1)

		p.finish(a)
		p.wantRuns(2, "a0")
	})
}

func TestReturnOfHolderEndsRemake(t *testing.T) {
	for name, workers := range map[string]int{"queued": 1, "running": 2} {
		t.Run(name, func(t *testing.T) {
			inPipePool(t, pipeShape{masters: 1, workers: workers}, func(t *testing.T, p *pipePool) {
				// A queued repetition would end as soon as the holder is back.
				a := p.run(&pipeStep{name: "a", lasts: time.Duration(workers-1) * 5 * time.Minute})
				holder := p.lastRun("a0").worker
				p.Kill(holder)

				fetched := make(chan error, 1)
				go func() {
					_, err := p.jobsOf(a).FetchMatching(t.Context(), a.id, t.TempDir(), "a0")
					fetched <- err
				}()
				time.Sleep(2 * time.Minute)

				p.Restart(t, holder)
				p.must(<-fetched)
				if job, _ := p.wait(a); job.Retries == nil || job.Done != 1 {
					t.Errorf("want a success with a round:\n%s", p.describe(a))
				}
				p.wantRuns(1, "a0")
			})
		})
	}
}

func TestReturnOfHolderEndsRestoredRemake(t *testing.T) {
	forRunAndBatch(t, func(t *testing.T, p *pipePool, width int) {
		a := p.run(&pipeStep{name: "a", width: width, lasts: 4 * time.Minute})
		heal := p.silence(p.lastRun("a0").worker)
		b := p.submit(&pipeStep{name: "b", from: a, target: p.awayFrom("a0")})
		p.awaitReason(b, tasks.WaitRemake)

		p.restartOwner()
		heal()
		p.finish(b)
		p.wantRuns(1, a.files()...)
	})
}
