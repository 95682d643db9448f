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

// Health decides whether the worker of an agent gets tasks, and tells the pool.
type Health struct {
	// These fields are constant from the start of the pool on.
	Pool    *membership.Pool
	Worker  *worker.Worker // nil without the role
	Fitness workdir.Config // of the worker
	Logger  *slog.Logger

	unable wake.Signal // an attempt could not be started
	busy   wake.Signal // the number of slots in use has changed
	turned wake.Signal // the same, for WatchFitness

	mu        sync.Mutex // guards the fields below
	available bool       // what the user has set
	draining  bool
	remote    remoteHold
	unfit     string // why no task can run here, see package fitness; empty: tasks can run
	paused    string // why a guest accepts no tasks, see fitness.IsPause; empty: it accepts them
	stateErr  error  // why the state directory cannot be used
}

// remoteHold is what other members have asked of a worker. They cannot change what its own user has set.
type remoteHold struct{ unavailable, draining bool }

// NewHealth returns the Health of an agent whose worker is healthy.
func NewHealth(available bool) *Health {
	return &Health{available: available, unable: wake.New(), busy: wake.New(), turned: wake.New()}
}

// Wanted reports whether the worker is set available, and whether it drains. It combines local and remote requests.
func (h *Health) Wanted() (available, draining bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.wantedLocked()
}

func (h *Health) wantedLocked() (available, draining bool) {
	return h.available && !h.remote.unavailable, h.draining || h.remote.draining
}

// WantedLocally returns the last value of SetAvailable, and whether Drain was called since.
func (h *Health) WantedLocally() (available, draining bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.available, h.draining
}

// RestoreRemoteUnavailable applies a stored remote setting. It must be called before the pool starts.
func (h *Health) RestoreRemoteUnavailable() { h.remote.unavailable = true }

// SetRemotelyAvailable is SetAvailable for another member. It can only end a drain that DrainRemotely began.
func (h *Health) SetRemotelyAvailable(available bool) {
	h.change(func() {
		if available && h.remote.draining && !h.draining && h.Worker != nil {
			h.Worker.Resume()
		}
		h.remote = remoteHold{unavailable: !available, draining: h.remote.draining && !available}
	})
}

// EndRemoteUnavailable is SetRemotelyAvailable(true), except that a worker that drains continues to do so.
func (h *Health) EndRemoteUnavailable() { h.change(func() { h.remote.unavailable = false }) }

// DrainRemotely is Drain for another member.
func (h *Health) DrainRemotely(ctx context.Context) error { return h.drain(ctx, &h.remote.draining) }

// SetAvailable sets whether the worker should get tasks. If it should, that ends the draining.
func (h *Health) SetAvailable(available bool) {
	h.change(func() {
		if available && h.draining && !h.remote.draining && h.Worker != nil {
			h.Worker.Resume()
		}
		h.available = available
		h.draining = h.draining && !available
	})
}

// EndUnavailable is SetAvailable(true), except that a worker that drains continues to do so.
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

// SetUnfit sets the reason why no task can run here; fitness.Fit: tasks can run.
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

// SetPaused sets the reason why a guest accepts no new tasks; empty: it accepts them.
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

// SetStateError sets why the state directory cannot be used; nil: it can.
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

// change calls edit with the lock held, and then tells the pool whether the worker accepts tasks. It gives
// a reason only if the host is the cause.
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

// WatchBusy tells the pool how many slots and GPUs are in use when that has changed, at most once per
// busyInterval, because small tasks change it many thousand times a second.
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

// Beat returns a channel that is ready after at most d, when other periodic work of the agent runs too.
type Beat func(d time.Duration) <-chan time.Time

// WatchLoad tells the pool how busy the host is. Load.Others excludes the tasks that run here, because
// masters know about them. Their share of the load is estimated as the mean number of busy slots,
// over a minute like the load itself.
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

// damp returns the value to announce. That is the last announced value while v differs from it by
// less than a step, otherwise v in whole steps. So a busy host does not gossip about every change.
func damp(announced, v, step float64) float64 {
	switch {
	case step <= 0:
		return v
	case math.Abs(v-announced) < step:
		return announced
	}
	return math.Round(v/step) * step
}
