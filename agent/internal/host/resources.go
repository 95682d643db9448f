package host

import (
	"encoding/json"
	"maps"
	"sync/atomic"

	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/worker"
)

// Resources measures what a worker offers in addition to its slots, such as memory and GPUs. Calls
// to Describe must not overlap.
type Resources struct {
	cfg    *Config
	facts  facts.Facts
	worker *worker.Worker // nil if the agent isn't a worker
	gpus   *facts.GPUs    // nil if the agent isn't a worker

	smallestGPU atomic.Pointer[facts.GPUReading] // set by WatchGPUs; nil while unknown
	denial      facts.Denial                     // as of the last call of Describe
}

// NewResources returns the resources of a host. w and gpus are nil if the agent isn't a worker.
func NewResources(cfg *Config, host facts.Facts, w *worker.Worker, gpus *facts.GPUs) *Resources {
	return &Resources{cfg: cfg, facts: host, worker: w, gpus: gpus}
}

// Describe sets the facts and resources in d, the document that the node publishes to the pool. It
// also passes the resources to the worker.
func (r *Resources) Describe(d *membership.Document) {
	r.updateFreeDisk()
	if gpu := r.smallestGPU.Load(); gpu != nil {
		r.facts.GPUModel = gpu.Model
		r.facts.GPUMemory = gpu.MemoryBytes
	}
	d.Facts, _ = json.Marshal(r.facts) // cannot fail for these fields

	if r.worker == nil {
		return
	}

	have, gpus := r.current()
	denial := r.gpus.Denial()
	r.logDenial(denial)
	if was := d.Resources[tasks.GPU]; have[tasks.GPU] < was && denial.Device == "" {
		r.cfg.Logger.Error("agent: a GPU has disappeared, so tasks will use only the remaining ones", "before", was, "now", have[tasks.GPU])
	}

	d.Resources = have
	r.worker.SetResources(have, gpus)
}

// updateFreeDisk measures the free disk space. It ignores changes of up to 10%, because every
// change is sent to all members.
func (r *Resources) updateFreeDisk() {
	if r.cfg.Network != port.Machine {
		return
	}

	announced := r.facts.FreeDisk
	free := uint64(journal.FreeBytes(r.cfg.Home.StateDir))
	change := max(free, announced) - min(free, announced)
	if change > announced/10 {
		r.facts.FreeDisk = free
	}
}

// current returns the worker's resources, not counting failed GPUs, and the indexes of the working
// GPUs.
func (r *Resources) current() (have tasks.Resources, gpus []int) {
	have = tasks.Resources{tasks.Memory: int64(r.facts.Memory)}
	maps.Copy(have, r.cfg.Resources)

	gpus = r.gpus.Working()
	have[tasks.GPU] = int64(len(gpus))
	maps.DeleteFunc(have, func(_ string, n int64) bool { return n == 0 })

	have[dispatch.Beside] = tasks.MaxBeside
	if r.cfg.Policy.SlotRequired {
		have[dispatch.Beside] = 0
	}
	return have, gpus
}
