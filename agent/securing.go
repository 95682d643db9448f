package agent

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
)

const (
	secureInterval = 250 * time.Millisecond
	keepUninvited  = 7 * 24 * time.Hour // how long members of the open pool are listed
)

// secure begins the change to the secured pool. With now it interrupts running tasks.
func (i *invitations) secure(now bool) {
	i.interrupts.CompareAndSwap(false, now)
	i.secured.Send()
}

// secure changes an open agent that has got a secret. It waits until none of the agent's tasks would be
// interrupted, and starts and sends no others meanwhile. Then it ends the agent, and the program starts it again
// in the secured pool, with the same identity and queue.
func (a *Agent) secure() {
	i, held := &a.invitations, false
	wake.Wait(a.ctx, i.secured)
	for a.ctx.Err() == nil {
		waits, lost := a.unsettled()
		if before, _ := i.waits.Swap(waits).(string); before == "" && waits != "" {
			a.cfg.Logger.Printf("[INFO] agent: this host joins the secured pool when these have ended: %s", waits)
		}
		if i.interrupts.Load() || held && waits == "" { // otherwise a task could still start
			i.ready.Store(true)
			a.leaveOpenPool()
			return
		}
		ctx, cancel := context.WithTimeout(a.ctx, secureInterval)
		if !lost {
			a.master.Hold("this host joins a secured pool first")
			a.health.Drain(ctx)
		} else if held {
			a.master.Hold("")
			available, _ := a.health.Wanted()
			a.health.SetAvailable(available)
		}
		held = !lost
		<-ctx.Done()
		cancel()
	}
}

// unsettled lists what the end of this agent would interrupt; "" if there is nothing. lost reports that a
// part is only in memory, and must therefore go on.
func (a *Agent) unsettled() (waits string, lost bool) {
	here := 0
	if a.worker != nil {
		here = int(a.worker.Load().Busy) + a.worker.OutcomesFor(func(node string) bool {
			m, ok := a.pool.Member(node)
			return ok && m.Status != membership.Left
		})
	}
	sent, memory := a.master.Unsettled()
	if here+sent+memory == 0 {
		return "", false
	}
	return fmt.Sprintf("tasks that run here (%d), tasks of this host (%d), runs of scagent map (%d)", here, sent, memory), memory > 0
}

// openPool is what a secured node keeps of the open pool that it was in.
type openPool struct {
	RunAs   string       `json:"run_as,omitempty"` // the user of its tasks, unless the policy names one
	Members []api.Member `json:"members"`
	Left    time.Time    `json:"left"` // when this node left that pool
}

// uninvited returns the members of the open pool that have not joined the secured one.
func (p *openPool) uninvited(pool *membership.Pool) []api.Member {
	if p == nil || time.Since(p.Left) > keepUninvited {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(p.Members), func(m api.Member) bool {
		_, joined := pool.Member(m.ID)
		return joined
	})
}

// leaveOpenPool keeps the openPool for the next start, and ends the agent.
func (a *Agent) leaveOpenPool() {
	p := &openPool{Left: time.Now()}
	if a.runAs != nil {
		p.RunAs = a.runAs.Name
	}
	for m := range a.pool.Present() { // uninvited excludes this node
		am := a.directory.Member(m)
		am.Status, am.Available = string(membership.Left), false
		am.Reason = "it was in the open pool, and is not invited yet; run there what this prints: scagent invite"
		p.Members = append(p.Members, am)
	}
	err := a.settings.change(func(s *settings) error {
		s.OpenPool = p
		return nil
	})
	if err != nil {
		a.cfg.Logger.Printf("[WARN] agent: the user of the tasks and the members of the open pool are not kept: err=%q", err)
	}
	ctx, cancel := context.WithTimeout(a.ctx, stopTimeout)
	defer cancel()
	a.Interrupt(ctx)
	a.end()
}

// StartsAgain reports whether the program must create the agent again after Close, because of a copied state
// directory or a new secret. See Copied and Config.NewSecretFile.
func (a *Agent) StartsAgain() bool { return a.invitations.ready.Load() || a.Copied() }
