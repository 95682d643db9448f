package admission

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
)

const (
	secureInterval = 250 * time.Millisecond
	keepUninvited  = 7 * 24 * time.Hour // how long members left behind in the open pool stay listed
)

// Agent is what this package needs from an agent in order to move it from an open pool to a secured
// one.
type Agent interface {
	// OnlyWorks reports whether the node is a worker with no unfinished tasks of its own, so that a
	// worker token is enough for it.
	OnlyWorks() bool
	// Unsettled counts the work that stopping the agent would interrupt.
	Unsettled() Work
	// Hold stops the agent from starting tasks or sending them to workers. It blocks until the
	// running tasks have finished or ctx is done.
	Hold(ctx context.Context, reason string)
	// Release undoes Hold.
	Release()
	// DescribePool returns the current members, and the user that tasks run as, or "".
	DescribePool() (members []api.Member, runAs string)
	// End interrupts the running tasks and leaves the pool, so that the program closes the agent.
	End()
}

// Work counts the work that stopping an agent would interrupt.
type Work struct {
	Here     int // tasks that are running here, or whose results haven't been delivered
	Sent     int // tasks that this node has sent to workers
	InMemory int // jobs that a restart would lose, so they must be allowed to continue
}

// String lists the work. It returns "" if there is none.
func (w Work) String() string {
	if w == (Work{}) {
		return ""
	}
	return fmt.Sprintf("tasks running here (%d), this host's tasks on workers (%d), map commands (%d)", w.Here, w.Sent, w.InMemory)
}

// Waits lists the work that delays the change to the secured pool, or returns "".
func (i *Invitations) Waits() string {
	waits, _ := i.waits.Load().(string) // nil unless the change has begun
	return waits
}

// StartsAgain reports whether the agent is stopping in order to restart with the secret.
func (i *Invitations) StartsAgain() bool { return i.ready.Load() }

// secure starts the agent's move to the secured pool, unless it is there already. If now is set,
// running tasks are interrupted instead of waited for.
func (i *Invitations) secure(now bool) {
	i.interrupts.CompareAndSwap(false, now)
	i.secured.Send()
}

// SecureWhenSettled moves an agent from an open pool to a secured one. It blocks until the agent
// has obtained a secret, and then until a restart would interrupt none of its tasks. Meanwhile, it
// keeps the agent from starting or sending new ones. Finally it stops the agent, and the program
// restarts it in the secured pool with the same identity and queue.
func (i *Invitations) SecureWhenSettled() {
	suspended := false
	wake.Wait(i.conns.Context, i.secured)

	for i.conns.Context.Err() == nil {
		work := i.cfg.Agent.Unsettled()
		waits := work.String()
		before, _ := i.waits.Swap(waits).(string)
		if before == "" && waits != "" {
			i.cfg.Logger.Info("agent: waiting for work to finish before joining the secured pool: " + waits)
		}

		// Unless the agent is suspended, a task could still start.
		settled := suspended && waits == ""
		if settled || i.interrupts.Load() {
			i.ready.Store(true)
			i.leaveOpenPool()
			return
		}

		ctx, cancel := context.WithTimeout(i.conns.Context, secureInterval)
		maySuspend := work.InMemory == 0
		if maySuspend {
			i.cfg.Agent.Hold(ctx, "this host is joining a secured pool")
		} else if suspended {
			i.cfg.Agent.Release()
		}
		suspended = maySuspend

		<-ctx.Done()
		cancel()
	}
}

// Uninvited returns the members of the open pool that have not joined the secured one.
func (i *Invitations) Uninvited() []api.Member {
	if !i.cfg.Access.Secured() || time.Since(i.cfg.Settings.OpenPool.Left) > keepUninvited {
		return nil
	}

	return slices.DeleteFunc(slices.Clone(i.cfg.Settings.OpenPool.Members), func(m api.Member) bool {
		_, joined := i.conns.Pool.Member(m.ID)
		return joined
	})
}

// leaveOpenPool saves a description of the open pool for the next start, and stops the agent.
func (i *Invitations) leaveOpenPool() {
	members, runAs := i.cfg.Agent.DescribePool()
	p := state.OpenPool{Left: time.Now(), RunAs: runAs}
	for _, m := range members { // this node is included, but Uninvited filters it out
		m.Status = string(membership.Left)
		m.Available = false
		m.Reason = "not invited since the pool was secured (run \"scagent invite\" here, then run the command that it prints on that host)"
		p.Members = append(p.Members, m)
	}

	err := i.cfg.Settings.Change(func(s *state.Values) error {
		s.OpenPool = p
		return nil
	})
	if err != nil {
		i.cfg.Logger.Warn("agent: can't save the task user and the members of the open pool", "err", err)
	}

	i.cfg.Agent.End()
}
