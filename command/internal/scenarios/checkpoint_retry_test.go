//go:build integration

package scenarios

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestRetryWarnsOfInputThatCheckpointReplaces(t *testing.T) {
	const submit = "submit -q -detach -checkpoint state train"

	for name, c := range map[string]struct {
		job, in      string
		saves, warns bool
	}{
		"same path":       {submit, "state", true, true},
		"directory above": {submit, ".:.", true, true},
		"input of map":    {"map -q -detach -checkpoint {} train ::: state", "{}", true, true},
		"other path":      {submit, "state:state2", true, false},
		"no copy":         {submit, "state", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				id := p.run(0, "%s", c.job)
				r := p.next("")
				if c.saves {
					r.save("saved")
				}
				r.exit <- 1
				p.run(1, "wait %s", id)

				p.must(os.WriteFile("state", []byte("edited"), 0o644))
				said := p.run(0, "retry -in %s %s", c.in, id)
				if got := strings.Contains(said, "overrides the state that you uploaded"); got != c.warns {
					t.Errorf("retry warns = %v, want %v:\n%s", got, c.warns, said)
				}
			})
		})
	}
}

// silence cuts the worker of r off, and waits until the others have noticed.
func (p *savingPool) silence(r *trainer) {
	p.Cut(r.node, submitter)
	p.Cut(r.node, 5-r.node)
	time.Sleep(time.Minute)
}

// heal ends all cuts, and waits until the workers have delivered their copies.
func (p *savingPool) heal() {
	p.Net.HealAll()
	time.Sleep(3 * time.Minute)
}

func TestRetryContinuesFromCopyThatArrivesAfterEndOfTask(t *testing.T) {
	type step func(p *savingPool, r *trainer, id string)
	cancel := func(p *savingPool, _ *trainer, id string) { p.run(0, "cancel %s", id) }
	succeed := func(_ *savingPool, r *trainer, _ string) { r.exit <- 0 }
	save := func(_ *savingPool, r *trainer, _ string) {
		r.save("late")
		awaitCopy()
	}
	restartBoth := func(p *savingPool, r *trainer, _ string) {
		p.Kill(r.node)
		p.Kill(submitter)
		p.Net.HealAll()
		p.restartSubmitter()
		p.Restart(p.t, r.node)
	}

	for name, c := range map[string]struct {
		flags string
		steps []step
		want  string
	}{
		"give up":            {"-on n2 -give-up 30s", []step{save}, "last"},
		"cancel":             {"-on n2", []step{cancel, save}, "last"},
		"one attempt":        {"-attempts 1", nil, "last"},
		"success is ignored": {"-on n2", []step{cancel, save, succeed}, "late"},
		"restarts":           {"-on n2", []step{cancel, save, restartBoth}, "late"},
	} {
		t.Run(name, func(t *testing.T) {
			suite.ThoroughUnless(t, name == "cancel")
			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				id := p.detach(c.flags)
				r := p.next("")
				r.onStop <- func() { r.save("last") }
				time.Sleep(time.Second)

				p.silence(r)
				for _, do := range c.steps {
					do(p, r, id)
				}
				time.Sleep(15 * time.Minute)
				if state := p.status(id).State; !state.Final() {
					t.Fatalf("the task is %v, want it to have ended", state)
				}

				p.heal()
				p.wantCopiesOn(r.node, 0)
				p.run(0, "retry %s", id)
				p.next(c.want)
			})
		})
	}
}

func TestLateCopyIsDroppedAfterRetryHasSucceeded(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("-attempts 1 -give-up 30s")
		r := p.next("")
		r.onStop <- func() { r.save("last") }
		p.silence(r)
		p.run(125, "wait %s", id)

		p.run(0, "retry %s", id)
		p.next("").exit <- 0
		p.run(0, "wait %s", id)

		p.heal()
		p.wantCopiesOn(submitter, 0)
		p.wantCopiesOn(r.node, 0)
	})
}
