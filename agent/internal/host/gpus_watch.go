package host

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os/exec"
	"time"

	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/membership/wake"
)

// NvidiaSMI runs nvidia-smi. Only tests change it.
var NvidiaSMI = facts.NvidiaSMI

const (
	// smiTimeout is generous, because nvidia-smi first has to initialize each card that nothing else keeps open.
	smiTimeout = 30 * time.Second

	// smiPause is the time between a failure of nvidia-smi and the next try.
	smiPause = 5 * time.Minute
)

// WatchGPUs reads the memory of the cards now and at each tick, so that the worker hands out the emptiest card first.
// It calls announce after the facts about the cards have changed. It returns when ctx ends, or when there is nothing
// more to read.
//
// It runs beside Describe, so that a slow nvidia-smi delays nothing else.
func (r *Resources) WatchGPUs(ctx context.Context, tick func() <-chan time.Time, announce func()) {
	warned, toldOfSleep := false, false
	for ok := true; ok; ok = wake.Wait(ctx, tick()) {
		began := time.Now()
		reading, exited, err := r.readGPUs(ctx)
		if ctx.Err() != nil {
			return
		}
		r.worker.SetGPUMemory(reading.UsedBytes, began)

		if err != nil {
			level := slog.LevelWarn
			if warned || errors.Is(err, exec.ErrNotFound) {
				level = slog.LevelDebug
			}
			r.cfg.Logger.Log(ctx, level, "agent: can't read the memory of the GPUs, so tasks get them in order", "err", err)
			warned = true

			// Never start a second process beside one that is stuck.
			wake.Wait(ctx, exited)
			wake.Wait(ctx, time.After(smiPause))
			continue
		}

		if reading.Asleep && r.smallestGPU.Load() == nil && !toldOfSleep {
			r.cfg.Logger.Info("agent: a GPU is asleep, so facts.gpu_model and facts.gpu_memory are missing until all cards are awake")
			toldOfSleep = true
		}

		// Keep the old facts if a card is asleep or couldn't be read, because the hardware stays the same.
		if was := r.smallestGPU.Load(); reading.MemoryBytes > 0 && (was == nil || was.MemoryBytes != reading.MemoryBytes) {
			r.smallestGPU.Store(&reading)
			announce()
		}
		if reading.Final {
			return
		}
	}
}

// readGPUs reads the cards, and gives up after smiTimeout. exited is closed once nvidia-smi has ended. That may be
// never if it is stuck in the driver, so not even the agent's shutdown waits for it.
func (r *Resources) readGPUs(ctx context.Context) (_ facts.GPUReading, exited <-chan struct{}, _ error) {
	ctx, cancel := context.WithTimeout(ctx, smiTimeout)
	defer cancel()

	var reading facts.GPUReading
	var err error
	run := NvidiaSMI
	done := make(chan struct{})
	go func() {
		defer close(done)
		reading, err = r.gpus.Read(ctx, run)
	}()

	if !wake.Wait(ctx, done) {
		return facts.GPUReading{}, done, fmt.Errorf("nvidia-smi didn't answer within %v", smiTimeout)
	}
	return reading, done, err
}
