package doctor

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/fitness"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/worker"
)

const (
	// busyInterval is the shortest time between two updates of the number of busy slots.
	busyInterval = 100 * time.Millisecond
	// loadEvery is how often the agent reads the load of the host.
	loadEvery = 10 * time.Second
)

// Health decides whether an agent's worker should get tasks, and announces that to the pool.
type Health struct {
	// These fields must not change once the pool has started.
	Pool    *membership.Pool
	Worker  *worker.Worker // nil if the agent isn't a worker
	Fitness workdir.Config // the worker's settings, for the fitness checks
	Logger  *slog.Logger

	unable wake.Signal // an attempt could not be started
	busy   wake.Signal // the number of slots in use has changed
	turned wake.Signal // like busy, but received by WatchFitness

	mu        sync.Mutex // guards the fields below
	available bool       // what the user has set
	draining  bool
	remote    remoteHold
	unfit     string // why no task can run here, from package fitness; empty if tasks can run
	paused    string // why a -guest worker is paused; empty if it isn't
	stateErr  error  // why the state directory cannot be used
}

// remoteHold records that another member has drained this worker or made it unavailable. It is
// stored separately, because other members can't override the local user's settings.
type remoteHold struct{ unavailable, draining bool }

// NewHealth returns the Health of an agent whose worker is healthy.
func NewHealth(available bool) *Health {
	return &Health{available: available, unable: wake.New(), busy: wake.New(), turned: wake.New()}
}

// Wanted reports whether the worker is set to be available, and whether it is draining. It combines
// the requests of the local user and of other members.
func (h *Health) Wanted() (available, draining bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.wantedLocked()
}

func (h *Health) wantedLocked() (available, draining bool) {
	return h.available && !h.remote.unavailable, h.draining || h.remote.draining
}

// WantedLocally is like Wanted, but ignores the requests of other members.
func (h *Health) WantedLocally() (available, draining bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.available, h.draining
}

// RestoreRemoteUnavailable restores the stored fact that another member made this worker
// unavailable. It must be called before the pool starts.
func (h *Health) RestoreRemoteUnavailable() { h.remote.unavailable = true }

// SetRemotelyAvailable sets whether the worker should get tasks, at the request of another member.
// It can end a drain only if DrainRemotely began it.
func (h *Health) SetRemotelyAvailable(available bool) {
	h.change(func() {
		if available && h.remote.draining && !h.draining && h.Worker != nil {
			h.Worker.Resume()
		}
		h.remote = remoteHold{unavailable: !available, draining: h.remote.draining && !available}
	})
}

// EndRemoteUnavailable undoes SetRemotelyAvailable(false). A worker that is draining continues to
// drain.
func (h *Health) EndRemoteUnavailable() { h.change(func() { h.remote.unavailable = false }) }

// DrainRemotely drains the worker as Drain does, at the request of another member.
func (h *Health) DrainRemotely(ctx context.Context) error { return h.drain(ctx, &h.remote.draining) }

// SetAvailable sets whether the worker should get tasks. Making it available also ends a drain that
// Drain began.
func (h *Health) SetAvailable(available bool) {
	h.change(func() {
		if available && h.draining && !h.remote.draining && h.Worker != nil {
			h.Worker.Resume()
		}
		h.available = available
		h.draining = h.draining && !available
	})
}

// EndUnavailable undoes SetAvailable(false). A worker that is draining continues to drain.
func (h *Health) EndUnavailable() { h.change(func() { h.available = true }) }

// Drain makes the worker reject new tasks, and waits until the running tasks have ended. It returns the
// error of ctx if that ends first.
func (h *Health) Drain(ctx context.Context) error { return h.drain(ctx, &h.draining) }

func (h *Health) drain(ctx context.Context, flag *bool) error {
	h.change(func() { *flag = true })
	if h.Worker == nil {
		return nil
	}
	return h.Worker.Drain(ctx)
}

// SetUnfit records why no task can run here. Pass fitness.Fit when tasks can run again.
func (h *Health) SetUnfit(reason string) {
	h.change(func() {
		switch reason {
		case h.unfit:
		case fitness.Fit:
			h.Logger.Info("agent: this host can run tasks again")
		default:
			h.Logger.Warn("agent: this host can't run tasks, and gets none until that is fixed",
				"reason", reason, logs.Quoted("dir", h.Fitness.Root))
		}
		h.unfit = reason
	})
}

// SetPaused records why a -guest worker accepts no new tasks. Pass "" when it accepts them again.
func (h *Health) SetPaused(reason string) {
	h.change(func() {
		switch reason {
		case h.paused:
		case "":
			h.Logger.Info("agent: this guest accepts tasks again")
		default:
			h.Logger.Info("agent: this guest accepts no new tasks for now", "reason", reason)
		}
		h.paused = reason
	})
}

// SetStateError records why the state directory can't be used. Pass nil when it is usable again.
func (h *Health) SetStateError(err error) {
	h.change(func() {
		switch {
		case err != nil && h.stateErr == nil:
			h.Logger.Error("agent: rejecting tasks because they can't be stored; restart the agent", "err", err)
			h.stateErr = err
		case err == nil && h.stateErr != nil:
			h.Logger.Info("agent: the state directory is back, and tasks are accepted again")
			h.stateErr = nil
		}
	})
}

// CheckState returns an error if tasks cannot be stored.
func (h *Health) CheckState() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.stateErr != nil {
		return fmt.Errorf("%w: %w; hint: restart the agent", tasks.ErrNotKept, h.stateErr)
	}
	return nil
}

// change calls edit with h.mu held, and then tells the pool whether the worker accepts tasks. It
// announces a reason only if the cause is the host's condition, rather than a user's request.
func (h *Health) change(edit func()) {
	h.mu.Lock()
	defer h.mu.Unlock()

	edit()

	available, draining := h.wantedLocked()
	wanted := available && !draining
	why := cmp.Or(h.unfit, h.paused)
	if h.stateErr != nil {
		why = string(api.CauseStateGone)
	}
	if !wanted || why == fitness.Fit {
		h.Pool.SetAvailable(wanted, "")
		return
	}
	h.Pool.SetAvailable(false, why)
}

// describe sets the fields of Here that Health knows.
func (h *Health) describe(here *Here) {
	h.mu.Lock()
	defer h.mu.Unlock()

	here.Worker = h.Worker != nil
	here.Dir = h.Fitness.Root
	here.Unfit = h.unfit
	here.Paused = h.paused
	here.StateGone = h.stateErr
	available, draining := h.wantedLocked()
	here.Draining = draining
	here.Unavailable = !available
}

// NoteBusy makes WatchBusy tell the pool how many slots are in use. It does not block.
func (h *Health) NoteBusy(int) {
	h.busy.Send()
	h.turned.Send()
}

// WatchBusy tells the pool how many slots and GPUs are in use whenever that changes. It does so at
// most once per busyInterval, because small tasks change the number thousands of times a second.
func (h *Health) WatchBusy(ctx context.Context) {
	for wake.Wait(ctx, h.busy) {
		h.Pool.SetBusy(int(h.Worker.Load().Busy))
		h.Pool.SetBusyGPUs(h.Worker.BusyGPUs())
		wake.Wait(ctx, time.After(busyInterval))
	}
}

// NoteUnable makes WatchFitness check the host, after an attempt that could not be started. It does
// not block.
func (h *Health) NoteUnable() { h.unable.Send() }

// Beat returns a channel that fires within d, timed to coincide with the agent's other periodic
// work.
type Beat func(d time.Duration) <-chan time.Time

// WatchLoad tells the pool how busy the host is. Load.Others excludes the tasks that run here,
// because masters already know about them. Their share of the load is estimated as the number of
// busy slots, averaged over a minute like the load itself.
func (h *Health) WatchLoad(ctx context.Context, beat Beat, host facts.Facts) {
	cpus := float64(host.CPUs)
	own := 0.0
	var announced membership.Load

	for ok := true; ok; ok = wake.Wait(ctx, beat(loadEvery)) {
		average, free := facts.Load(ctx)
		own += (float64(h.Worker.Load().Busy) - own) * (1 - math.Exp(-loadEvery.Seconds()/60))

		announced = membership.Load{
			Average:    damp(announced.Average, average, max(cpus/4, 0.5, announced.Average/4)),
			FreeMemory: uint64(damp(float64(announced.FreeMemory), float64(free), float64(host.Memory)/16)),
			Others:     damp(announced.Others, max(0, average-own)/cpus, max(0.25, announced.Others/4)),
		}
		h.Pool.SetLoad(announced)
	}
}

// damp returns the value to announce for the measurement v, so that a busy host doesn't gossip
// about every change. If v is less than a step away from the last announced value, it returns that
// value. Otherwise it rounds v to a multiple of step.
func damp(announced, v, step float64) float64 {
	switch {
	case step <= 0:
		return v
	case math.Abs(v-announced) < step:
		return announced
	}
	return math.Round(v/step) * step
}
