//go:build integration

package agent_test

import (
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
)

// halfDone returns a step of two tasks. The first has succeeded, and the second starts after some minutes.
func (p *pipePool) halfDone(from *pipeStep) *pipeStep {
	s := &pipeStep{name: "b", from: from, width: 2, returns: true}
	s.options.Pace = &tasks.Pace{Pause: 3 * time.Minute}
	p.submit(s)

	time.Sleep(20 * time.Second)
	p.wantRuns(1, "b0")
	p.wantRuns(0, "b1")
	return s
}

func (p *pipePool) restartOwner() {
	owner := p.owner()
	p.Kill(owner)
	time.Sleep(10 * time.Second)
	p.Restart(p.t, owner)
	time.Sleep(10 * time.Second)
}

// wantOneChanged checks that one task of a step has succeeded, and that the other has failed for its version.
func (p *pipePool) wantOneChanged(s *pipeStep) {
	p.t.Helper()
	job, _ := p.wait(s)

	for _, t := range job.Tasks {
		if job.Done == 1 && t.Cause.Is(tasks.CauseTempChanged) {
			return
		}
	}
	p.t.Fatalf("want one success, and one failure with temp_changed:\n%s", p.describe(s))
}

func TestJobDoesNotMixVersions(t *testing.T) {
	shapes := map[string]pipeShape{"master": smallPipePool, "keepers": {masters: 3, workers: 2, keepers: true}}
	for name, shape := range shapes {
		t.Run(name, func(t *testing.T) {
			inPipePool(t, shape, func(t *testing.T, p *pipePool) {
				a := p.run(&pipeStep{name: "a"})
				b := p.halfDone(a)
				p.deleteAllBlobs()
				p.restartOwner()
				p.wantOneChanged(b)

				p.restartOwner()
				p.must(p.jobsOf(b).Retry(t.Context(), b.id, agent.RetrySpec{}))
				p.wantOneChanged(b)
				p.wantRuns(0, "b1")

				p.run(&pipeStep{name: "c", from: a, width: 2})
			})
		})
	}
}

func TestJobGoesOnWithEqualVersion(t *testing.T) {
	inPipePool(t, pipeShape{masters: 1, workers: 2, sameBytes: true}, func(t *testing.T, p *pipePool) {
		b := p.halfDone(p.run(&pipeStep{name: "a"}))
		p.deleteAllBlobs()
		p.finish(b)
		p.wantRuns(2, "a0")
	})
}

func TestFailedTaskHasUsedNoVersion(t *testing.T) {
	inPipePool(t, smallPipePool, func(t *testing.T, p *pipePool) {
		p.setFailing("b")
		b := p.submit(&pipeStep{name: "b", from: p.run(&pipeStep{name: "a"})})
		p.wantFailure(b, "")

		p.setFailing("")
		p.deleteAllBlobs()
		p.must(p.jobsOf(b).Retry(t.Context(), b.id, agent.RetrySpec{}))
		p.finish(b)
	})
}

func TestRunningAttemptKeepsItsVersionOverRestart(t *testing.T) {
	inPipePool(t, smallPipePool, func(t *testing.T, p *pipePool) {
		b := &pipeStep{name: "b", from: p.run(&pipeStep{name: "a"}), width: 2, lasts: 5 * time.Minute, returns: true}
		b.options.Pace = &tasks.Pace{Limit: 1}
		p.submit(b)

		time.Sleep(20 * time.Second)
		p.deleteAllBlobs()
		both := 2
		err := p.jobsOf(b).Change(t.Context(), b.id, tasks.Change{AtOnce: &both})
		p.must(err)

		time.Sleep(2 * time.Minute)
		p.wantRuns(2, "a0")

		p.restartOwner()
		p.wantOneChanged(b)
	})
}

func TestCheckpointHasUsedItsVersion(t *testing.T) {
	inPipePool(t, smallPipePool, func(t *testing.T, p *pipePool) {
		p.setFailing("b")
		b := p.submit(&pipeStep{name: "b", from: p.run(&pipeStep{name: "a"}), saves: true, lasts: 6 * time.Minute})
		p.wantFailure(b, "")

		p.setFailing("")
		p.deleteAllBlobs()
		p.must(p.jobsOf(b).Retry(t.Context(), b.id, agent.RetrySpec{}))
		p.wantFailure(b, "with different contents")
	})
}
