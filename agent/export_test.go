//go:build integration

package agent

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/bus"
	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/store/blob"
)

// A Config.Network with the method AfterStep gets a call after each step of a start, including that of the member pool.
func init() {
	afterStep = func(a *Agent) {
		if host, ok := a.cfg.Network.(interface{ AfterStep() }); ok {
			host.AfterStep()
		}
	}
}

// A Config.Network with the method HomeEnv determines where an agent without a state directory gets one.
func init() {
	homeEnv = func(c *Config) *home.Env {
		if host, ok := c.Network.(interface{ HomeEnv() *home.Env }); ok {
			return host.HomeEnv()
		}
		return nil
	}
}

// A Config.Network with the method Now is the clock of an agent's schedules.
func init() {
	wallClock = func(c *Config) func() time.Time {
		if host, ok := c.Network.(interface{ Now() time.Time }); ok {
			return host.Now
		}
		return time.Now
	}
}

// FailToStartSchedule claims the run of the agent's first schedule at a time, and then gives up as
// with a full disk.
func (a *Agent) FailToStartSchedule(ctx context.Context, at time.Time) error {
	schedules, err := a.master.Schedules()
	if err != nil {
		return err
	}

	release, err := a.claimRun(ctx, &schedules[0].Submission, master.Due{At: at, Remains: func(time.Time) bool { return true }})
	if err == nil {
		release(false)
	}
	return err
}

// BlobStats returns the statistics of the blob store.
func (a *Agent) BlobStats() blob.Stats { return a.contents.Blobs.Stats() }

// Benching reports whether a bench is running.
func (a *Agent) Benching() bool { return a.bench.Running() }

// ForgetKnown forgets the key of a member, as if this agent had never seen it.
func (a *Agent) ForgetKnown(id string) { a.removals.Forget(id) }

// OnMessage delivers a gossip message to the agent, as its pool does, and reports whether
// the agent knows its type.
func (a *Agent) OnMessage(msg []byte) bool {
	before := a.conns.BadMessages.Load()
	a.conns.Handle("", msg)
	return a.conns.BadMessages.Load() == before
}

// The first bytes of gossip messages.
const (
	MessageAnnounce = reach.MessageAnnounce // an announcement of a run
	MessageCall     = reach.MessageCall     // a request for a connection
	MessageBus      = reach.MessageBus      // of the bus
	MessageRotated  = reach.MessageRotated  // news of a new secret
	MessageMeet     = reach.MessageMeet     // a request to connect to a relay
)

// AnswerHook answers a request with a hook.
func (a *Agent) AnswerHook(ctx context.Context, e api.Event) (message.Data, bool, error) {
	if h := a.hooks.Hooks(); h != nil {
		return h.Answer(ctx, e)
	}
	return message.Data{}, false, nil
}

// AskOwners forwards a request to nodes over the connections that dial opens.
func (a *Agent) AskOwners(w http.ResponseWriter, r *http.Request, owners []string, id tasks.ID, dial func(node string) (net.Conn, error)) error {
	a.owners.Transport.(*http.Transport).DialContext = func(_ context.Context, _, addr string) (net.Conn, error) {
		node, _, _ := net.SplitHostPort(addr)
		return dial(node)
	}
	return a.owners.Ask(w, r, owners, id)
}

// EventPeers returns the ids of the members that the target of an event addresses.
func (a *Agent) EventPeers(to tasks.Target, event string) (ids []string, err error) {
	hosts, err := a.hosts(a.ctx, to, event)
	if err != nil {
		return nil, err
	}
	peers, err := bus.Select(hosts, to)
	for _, p := range peers {
		ids = append(ids, p.ID)
	}
	return ids, err
}

// Wants is the method of the feed.
func (a *Agent) Wants(event string) bool { return a.feed.Wants(event) }

// SetUnfit sets the reason why no task can run here.
func (a *Agent) SetUnfit(reason string) { a.health.SetUnfit(reason) }

// LookAtHomeEvery changes how often agents check their files, for agents that start afterwards.
func LookAtHomeEvery(d time.Duration) (undo func()) {
	old := homeEvery
	homeEvery = d
	return func() { homeEvery = old }
}

// LookForOriginal changes how long agents look for the host that their state directory comes from.
func LookForOriginal(d time.Duration) (undo func()) {
	alone, among := searchTimeAlone, searchTimeInPool
	searchTimeAlone, searchTimeInPool = d, d
	return func() { searchTimeAlone, searchTimeInPool = alone, among }
}

// Relays returns the ids of the relays of the agent.
func (a *Agent) Relays() []string { return a.pool.RelaysOf(a.id.ID) }

// LinkAddr returns the address at which the link to a node ends, or "" without a link.
func (a *Agent) LinkAddr(node string) string {
	l := a.hub.Get(node)
	if l == nil {
		return ""
	}
	return l.RemoteAddr().String()
}

// WatchReach starts the test whether others can connect to the agent, which agents on a
// test network do not run.
func (a *Agent) WatchReach() { a.wg.Go(a.conns.Watch) }

// PoolBlob fetches a content from the member pool, as a worker does.
func (a *Agent) PoolBlob(ctx context.Context, hash string) (io.ReadCloser, error) {
	pool, _ := jobs.PoolOf(a.Members())
	res, err := a.conns.Request(ctx, a.conns.Client, http.MethodGet, pool.ID, content.Path+hash)
	if err != nil {
		return nil, err
	}
	return res.Body, nil
}

// ShipFile changes the file that agents read as their program.
func ShipFile(path string) (undo func()) {
	old := programFile
	programFile = path
	return func() { programFile = old }
}

// ShipUnchecked makes the agent ship this program even if it needs a C library, as test binaries do.
func (a *Agent) ShipUnchecked(ctx context.Context) error {
	f, err := os.Open(programFile)
	if err != nil {
		return err
	}
	defer f.Close()
	hash, size, err := a.contents.Blobs.Put(ctx, f, MaxBlobBytes, blob.PutOptions{Keep: blob.WhileHeld})
	a.program.input = []tasks.Input{{Name: "program", Content: tasks.Content{Blob: hash, Size: size}}}
	return err
}

// ShippedHash returns the hash of the program that the agent has shipped.
func (a *Agent) ShippedHash() string { return a.program.input[0].Blob }

// JobService returns the service behind the methods for jobs.
func (a *Agent) JobService() *jobs.Service { return a.service }

// PortStats returns the counters of the agent's port.
func (a *Agent) PortStats() port.Stats { return a.port.Stats() }

// DropFiles deletes the output files of a job that a stores itself.
func DropFiles(a *Agent, run tasks.ID) error { return backend{a}.DropFiles(run) }
