//go:build integration && unix

package scenarios

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// cancelAfterStart submits a task that hangs after some steps, cancels it, and waits for its end.
func (p *projectPool) cancelAfterStart(cancelFlags, steps string) {
	id := p.run(0, "submit -q -detach -project edit %s hang", steps)
	time.Sleep(5 * time.Second)
	p.run(0, "cancel %s %s", cancelFlags, id)
	p.line("wait %s", id)
}

func TestCancelledTaskKeepsItsChanges(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.cancelAfterStart("", "write,model,saved")
		p.says(1, "fetch -always last", "because it was cancelled")

		p.run(0, "fetch -always -out-dir peek last")
		p.wantFiles("peek/model=saved")
	})
}

func TestHaltedTaskKeepsItsChanges(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.line("map -project -halt now,fail=1 edit {1} {2} ::: write,model,saved sleep,5s :::+ hang fail")
		if got := p.line("status last"); !strings.Contains(got.stdout, "1 cancelled") {
			t.Errorf("status prints %+v, want a cancelled task", got)
		}

		p.run(0, "fetch -always -out-dir peek last")
		p.wantFiles("peek/model=saved")
	})
}

func TestKilledTaskKeepsNoChanges(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.cancelAfterStart("-kill", "write,model,saved")
		p.line("fetch -always -out-dir peek last")

		if got := filesBelow(p.top); strings.Contains(got, "model") {
			t.Errorf("the project has %s, want no model", got)
		}
	})
}

func TestStoredChangesDoNotHoldUpNextJob(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.Delay(200 * time.Millisecond)
		p.took("submit -on n2 -project edit list")
		usual := p.took("submit -on n2 -project edit list")

		for _, name := range []string{"a", "b", "c"} {
			p.detach("noise," + name + ",20000000 hang")
			time.Sleep(2 * time.Second)
			p.run(0, "cancel last")
		}
		time.Sleep(500 * time.Millisecond)

		if took := p.took("submit -on n2 -project edit list"); took > usual+200*time.Millisecond {
			t.Errorf("the next job took %v, and %v before", took, usual)
		}
	})
}

func TestInterruptDoesNotWaitForKeptChanges(t *testing.T) {
	const delay = 200 * time.Millisecond

	// The same task without a change shows how long the stop itself takes.
	for _, form := range []string{"submit -project edit STEP pause hang", "map -project edit STEP pause ::: hang"} {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			p.Delay(delay)

			interrupt := func(step string) (took time.Duration, said string) {
				c := cmdtest.NewConsole("")
				c.FindAgent = func(string) (*client.Client, error) { return client.ForHandler(p.api), nil }

				var began time.Time
				p.meanwhile = func() {
					began = time.Now()
					c.SignalQueue <- os.Interrupt
				}
				if status := command.Run(&c.Env, strings.Fields(strings.Replace(form, "STEP", step, 1))); status != cmdutil.ExitCancelled {
					t.Errorf("%s ends with %d: %s", form, status, &c.Err)
				}
				return time.Since(began), c.Err.String()
			}

			plain, _ := interrupt("sleep,0s")
			took, said := interrupt("noise,model,1000000")
			if took >= plain+delay {
				t.Errorf("%s took %v, and %v without changes; it prints %q", form, took, plain, said)
			}

			p.line("wait last")
			p.run(0, "fetch -always -out-dir peek last")
			if got := filesBelow(p.top); !strings.Contains(got, "peek/model=") {
				t.Errorf("after %s, fetch gives %s", form, got)
			}
		})
	}
}
