package host

import (
	"os"

	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/tasks"
)

// Files is the file system in which drivers describe GPUs. Only tests change it.
var Files = os.DirFS("/")

// FindGPUs returns the GPUs that a worker offers.
func FindGPUs(cfg *Config) *facts.GPUs {
	gpus := facts.FindGPUs(Files, os.LookupEnv)

	wanted, isSet := cfg.Resources[tasks.GPU]
	if !isSet {
		return gpus
	}

	gpus.Resize(int(wanted))
	if offered := len(gpus.Offered); offered < int(wanted) {
		cfg.Logger.Warn("agent: CUDA_VISIBLE_DEVICES or a similar variable allows fewer GPUs than -resource (unset it to offer all)",
			"wanted", wanted, "offered", offered)
	}
	return gpus
}
