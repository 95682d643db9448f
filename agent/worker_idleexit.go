package agent

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
)

// minIdleExtension is the shortest time by which the idle exit is postponed while the agent is
// still needed.
const minIdleExtension = time.Second

// dutyChecks is how many times per Config.IdleExit period a busy agent checks whether it is still
// needed.
const dutyChecks = 10

// Err reports whether the agent gave up joining its pool. It returns an error if Config.Join was
// set and Config.IdleExit ended the agent before it had found another member, and nil otherwise.
// Call it after Done is closed.
func (a *Agent) Err() error {
	if !a.gaveUpJoining.Load() {
		return nil
	}
	return fmt.Errorf("couldn't join the pool at %s within -idle-exit %v; hint: check the address, the firewall and the secret",
		strings.Join(a.cfg.Join, ", "), a.cfg.IdleExit)
}

// watchIdleness starts the timer of Config.IdleExit.
func (a *Agent) watchIdleness(context.Context) error {
	if a.cfg.IdleExit > 0 {
		a.wg.Go(a.leaveWhenIdle)
	}
	return nil
}

// leaveWhenIdle leaves the pool once the agent has been idle for Config.IdleExit. It polls the
// agent's parts for a duty, meaning a reason to stay, so that tasks don't have to reset a timer.
func (a *Agent) leaveWhenIdle() {
	period := a.cfg.IdleExit
	wait := period
	logged := ""
	hadDuty := false
	var dutyEnd time.Time

	for wake.Wait(a.ctx, time.After(wait)) {
		use := a.currentUse()

		// Some duties don't record when they ended, so use the first check that finds no duty as
		// their end.
		if hadDuty && use.duty == "" {
			dutyEnd = time.Now()
		}
		hadDuty = use.duty != ""
		use.add("", dutyEnd)
		wait = time.Until(use.lastWork.Add(period))

		switch {
		case use.duty != "":
			if wait <= 0 && use.duty != logged {
				a.logger.Info("agent: idle exit postponed: " + use.duty)
				logged = use.duty
			}
			wait = max(period/dutyChecks, minIdleExtension)
		case wait <= 0:
			if left := a.leaveIfIdle(use.lastWork); left {
				return
			}
		}
	}
}

// leaveIfIdle leaves the pool, unless the worker has accepted an offer at the last moment.
func (a *Agent) leaveIfIdle(since time.Time) (left bool) {
	if a.worker != nil {
		if drained := a.worker.DrainIfIdle(since); !drained {
			return false
		}
	}

	if len(a.cfg.Join) > 0 && !a.metMember.Load() {
		a.gaveUpJoining.Store(true)
	} else {
		a.logger.Info("agent: no work, leaving the pool", "idle", a.cfg.IdleExit)
	}

	ctx, cancel := context.WithTimeout(a.ctx, stopTimeout)
	defer cancel()
	a.Leave(ctx) // members that miss the announcement detect the failure
	return true
}

// agentUse sums up whether any part of the agent is still needed, and when one last had work.
type agentUse struct {
	duty     string // why the agent is still needed, for the log; empty if it isn't
	lastWork time.Time
}

func (u *agentUse) add(duty string, lastWork time.Time) {
	u.duty = cmp.Or(u.duty, duty)
	if lastWork.After(u.lastWork) {
		u.lastWork = lastWork
	}
}

func (a *Agent) currentUse() agentUse {
	use := agentUse{lastWork: a.started}
	if a.worker != nil {
		use.add(a.worker.Duty())
	}
	use.add(a.master.Duty())
	use.add(a.transfers.duty())

	switch {
	case !a.Ready():
		use.duty = "the agent is not up"
	case a.pool.Self().Traits.Has(membership.Keeper):
		use.duty = "this host is a keeper"
	case a.contents.HoldsTemp():
		use.duty = "-out-temp files are new or in use"
	}
	return use
}

// openTransfers counts the downloads and sessions that an agent is serving. They postpone the idle
// exit, even if the agent has no tasks.
type openTransfers struct {
	mu      sync.Mutex
	open    int
	lastEnd time.Time
}

func (t *openTransfers) begin() {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.open++
}

func (t *openTransfers) end() {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.open--
	t.lastEnd = time.Now()
}

// counted returns a handler whose requests count as transfers.
func (t *openTransfers) counted(h http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		t.begin()
		defer t.end()
		h.ServeHTTP(w, r)
	}
}

func (t *openTransfers) duty() (duty string, lastEnd time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.open > 0 {
		duty = "a download or a session is open"
	}
	return duty, t.lastEnd
}
