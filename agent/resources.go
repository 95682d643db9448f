package agent

import (
	"encoding/json"
	"io/fs"
	"maps"
	"os"
	"reflect"
	"strconv"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/worker"
)

// hostFiles is the file system in which drivers describe GPUs. Only tests change it.
var hostFiles = os.DirFS("/")

// resourcesInterval is how often a worker checks its GPUs and the free space on its disk.
const resourcesInterval = 15 * time.Second

// hostResources finds what a worker has beside its slots.
type hostResources struct {
	cfg      *Config
	files    fs.FS
	host     facts.Facts
	stateDir string
	worker   *worker.Worker // nil without the role
	gpus     []facts.GPU    // at the start
}

// newHostResources looks at the host.
func newHostResources(cfg *Config, host facts.Facts, stateDir string, w *worker.Worker) *hostResources {
	r := &hostResources{cfg: cfg, files: hostFiles, host: host, stateDir: stateDir, worker: w}
	r.gpus = facts.GPUs(r.files)
	if n, isSet := cfg.Resources[tasks.GPU]; isSet {
		r.gpus = r.gpus[:min(len(r.gpus), int(n))]
	}
	return r
}

// now returns the resources without the GPUs that have failed.
func (r *hostResources) now() (have tasks.Resources, gpus []worker.Unit) {
	have = tasks.Resources{tasks.Memory: int64(r.host.Memory)}
	maps.Copy(have, r.cfg.Resources)
	for _, g := range r.gpus {
		if g.Works(r.files) {
			gpus = append(gpus, worker.Unit{Number: g.Number, Variable: g.Variable, Value: g.Value})
		}
	}
	for n := len(r.gpus); n < int(have[tasks.GPU]); n++ { // the user knows of more than were found
		gpus = append(gpus, worker.Unit{Number: n, Variable: facts.CUDADevices, Value: strconv.Itoa(n)})
	}
	have[tasks.GPU] = int64(len(gpus))
	maps.DeleteFunc(have, func(_ string, n int64) bool { return n == 0 })
	have[tasks.Beside] = tasks.MaxBeside
	if r.cfg.Policy.SlotRequired {
		have[tasks.Beside] = 0
	}
	return have, gpus
}

// describe sets the facts and resources in a document, and gives the resources to the worker. It keeps the free space
// of the document until that has changed by a tenth, because each change goes to all members.
func (r *hostResources) describe(d *membership.Document) {
	if free := uint64(journal.FreeBytes(r.stateDir)); r.cfg.Network == port.Machine && max(free, r.host.FreeDisk)-min(free, r.host.FreeDisk) > r.host.FreeDisk/10 {
		r.host.FreeDisk = free
	}
	d.Facts, _ = json.Marshal(r.host) // cannot fail for these fields
	if r.worker == nil {
		return
	}
	have, gpus := r.now()
	if was := d.Resources[tasks.GPU]; have[tasks.GPU] < was {
		r.cfg.Logger.Printf("[ERR] agent: a GPU is gone, and tasks get only the others: before=%d now=%d", was, have[tasks.GPU])
	}
	d.Resources = have
	r.worker.SetResources(have, map[string][]worker.Unit{tasks.GPU: gpus})
}

// watch announces changes of the host until the agent ends.
func (r *hostResources) watch(c *reach.Connector, d *ownDocument) {
	for wake.Wait(c.Context, c.Beat(resourcesInterval)) {
		if err := d.change(r.describe); err != nil {
			r.cfg.Logger.Printf("[WARN] agent: a change of this host is not announced: err=%q", err)
		}
	}
}

// ownDocument is the document of this node.
type ownDocument struct {
	membership.Document                  // of the start
	pool                *membership.Pool // has the current one
	mu                  sync.Mutex       // serializes change
}

// change announces a changed document. It does not wait for the network.
func (d *ownDocument) change(edit func(*membership.Document)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.pool.Self().Document
	after := before
	edit(&after)
	if reflect.DeepEqual(after, before) {
		return nil
	}
	return d.pool.SetDocument(after)
}
