package host

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"time"

	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// Root is the directory below which drivers describe GPUs and have their devices. Only tests change it.
var Root = "/"

// driverTimeout limits how long each of the driver's programs may delay the agent's start.
const driverTimeout = 10 * time.Second

// FindGPUs returns the GPUs that a worker offers, and makes their devices ready for tasks.
func FindGPUs(ctx context.Context, cfg *Config) *facts.GPUs {
	gpus := facts.FindGPUs(facts.System{
		Root:      os.DirFS(Root),
		LookupEnv: os.LookupEnv,
		Denies:    func(device string) bool { return isDenied(cfg.User, device) },
		SMI:       func(args ...string) ([]byte, error) { return listCardsInWSL(ctx, cfg, args) },
	})

	if wanted, isSet := cfg.Resources[tasks.GPU]; isSet {
		gpus.Resize(int(wanted))
		if offered := len(gpus.Offered); offered < int(wanted) {
			cfg.Logger.Warn("agent: CUDA_VISIBLE_DEVICES or a similar variable allows fewer GPUs than -resource (unset it to offer all)",
				"wanted", wanted, "offered", offered)
		}
	}

	if err := createDevices(ctx, gpus); err != nil {
		cfg.Logger.Warn("agent: can't create NVIDIA's device files, so tasks may find no GPU (run as root: nvidia-modprobe -u -c=0)", "err", err)
	}
	return gpus
}

// listCardsInWSL runs nvidia-smi. WSL 2 has that program only if the PC has a card of NVIDIA.
func listCardsInWSL(ctx context.Context, cfg *Config, args []string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, driverTimeout)
	defer cancel()

	output, err := NvidiaSMI(ctx, args...)
	if err != nil && !errors.Is(err, exec.ErrNotFound) {
		cfg.Logger.Warn("agent: no GPU is offered, because nvidia-smi has failed", "err", err)
	}
	return output, err
}

// createDevices has NVIDIA's setuid helper create the missing device files. CUDA would run the
// helper itself, but setuid has no effect in a project or an image.
func createDevices(ctx context.Context, gpus *facts.GPUs) error {
	ctx, cancel := context.WithTimeout(ctx, driverTimeout)
	defer cancel()

	for _, args := range gpus.ModprobeArgs() {
		if err := exec.CommandContext(ctx, "nvidia-modprobe", args...).Run(); err != nil {
			return err
		}
	}
	return nil
}

// Remarks returns what "scagent doctor" should say about the host's resources.
func (r *Resources) Remarks() []string {
	if r.gpus == nil {
		return nil
	}

	denial := r.gpus.Denial()
	if denial.Device == "" {
		return nil
	}
	return []string{fmt.Sprintf("a GPU isn't offered, because tasks may not open /%s; hint: %s", denial.Device, remedyFor(r.cfg.User, denial.Device))}
}

// logDenial reports a GPU that tasks may not open, unless that was already so at the last call.
func (r *Resources) logDenial(denial facts.Denial) {
	isNews := denial != r.denial && denial.Device != ""
	r.denial = denial
	if !isNews {
		return
	}

	// Most AMD laptops have such a GPU, and few of their owners want to compute on it.
	level := slog.LevelWarn
	if denial.BuiltIn {
		level = slog.LevelInfo
	}
	r.cfg.Logger.Log(context.Background(), level, "agent: a GPU isn't offered, because tasks may not open its device",
		"device", "/"+denial.Device, logs.Quoted("remedy", remedyFor(r.cfg.User, denial.Device)))
}
