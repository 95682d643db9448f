// Package metrics reports an agent's statistics, both as the counters in Info and as Prometheus
// metrics. It reads the numbers from the agent's components on each request.
//
// Labels have only a few possible values, and never identify a job, a host or a command, because
// Prometheus keeps a time series for each value.
package metrics

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/sync/singleflight"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/bus"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/hook"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/beacon"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/observe/histogram"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/wire"
	"github.com/scagent/scagent/tasks/worker"
)

// Parts lists the components of an agent from which metrics are read. Apart from the atomic fields,
// they don't change once the agent has started.
type Parts struct {
	Version, Cluster string

	Conns   *reach.Connector // with the port, the pool and the relay
	Public  *reach.Server
	Bus     *bus.Bus
	Hub     *wire.Hub
	Master  *master.Master
	Blobs   *blob.Store
	Hooks   *hook.Group
	Keepers func(context.Context) api.Keepers

	Fallbacks *fallback.Log

	// These may be nil or empty, since not every agent has them.
	Socket  *home.Listener
	Worker  *worker.Worker
	Beacon  *beacon.Beacon
	PKI     *secret.PKI
	Journal string // its directory

	PoolMaster atomic.Pointer[master.Master] // the master of the keepers' node, while this host runs it
	APIRefused atomic.Uint64                 // requests that the local API refused

	askKeepers  singleflight.Group // lets concurrent calls of recentKeepers share one request
	lastKeepers atomic.Pointer[api.Keepers]
}

// Handler serves the metrics of the Go runtime and the process, plus the agent's own metrics while
// ready returns true.
func (p *Parts) Handler(ready func() bool) http.Handler {
	handler := sync.OnceValue(func() http.Handler { // built lazily, since most agents are never scraped
		r := prometheus.NewRegistry()
		r.MustRegister(collector{p, ready}, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
		return promhttp.HandlerFor(r, promhttp.HandlerOpts{MaxRequestsInFlight: 8})
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { handler().ServeHTTP(w, r) })
}

// collector is a prometheus.Collector.
type collector struct {
	*Parts
	ready func() bool
}

// Describe sends nothing, because the set of metrics depends on the roles of the agent.
func (collector) Describe(chan<- *prometheus.Desc) {}

// Collect sends the current metrics.
func (p collector) Collect(out chan<- prometheus.Metric) {
	if !p.ready() {
		return
	}

	s := sender{out: out}
	s.counters(p.counters())
	p.sendPool(s)
	s.tasks(p.Master.Figures())
	p.sendKeptTasks(s)
	if p.Worker != nil {
		p.sendWorker(s)
	}
	if all := p.recentKeepers(); all != nil && len(all.Keepers) > 0 {
		p.sendKeepers(s, all)
	}

	links := p.Hub.Stats()
	s.linkTraffic("in", links.BytesIn, links.FramesIn)
	s.linkTraffic("out", links.BytesOut, links.FramesOut)

	b := p.Blobs.Stats()
	s.gauge("store_contents", "Contents in the store: inputs and outputs of tasks, and the cache.", float64(b.Blobs), nil)
	s.gauge("store_contents_in_use", "Contents in the store that tasks need.", float64(b.Held), nil)
	s.gauge("store_bytes", "Bytes of the contents in the store.", float64(b.Bytes), nil)
	s.counter("store_fetches", "Contents that were fetched from other nodes.", float64(b.Fetched), nil)
	if p.Journal != "" {
		s.gauge("journal_bytes", "Size of the journal's files.", float64(sizeOfFiles(p.Journal)), nil)
	}
}

// sender sends metrics.
type sender struct {
	out    chan<- prometheus.Metric
	common labels // labels added to every metric
}

type labels = prometheus.Labels

func (s sender) describe(name, help string, l labels) *prometheus.Desc {
	all := labels{}
	maps.Copy(all, s.common)
	maps.Copy(all, l)
	return prometheus.NewDesc("scagent_"+name, help, nil, all)
}

// linkTraffic sends the traffic of all links in one direction.
func (s sender) linkTraffic(direction string, bytes, frames uint64) {
	l := labels{"direction": direction}
	s.counter("link_bytes", "Bytes on links to other nodes.", float64(bytes), l)
	s.counter("link_frames", "Frames on links to other nodes.", float64(frames), l)
}

// counters sends the counters in list, skipping any that only "scagent info" shows.
func (s sender) counters(list []counter) {
	for _, c := range list {
		l := labels{}
		if c.label != "" {
			l[c.label] = c.labelValue
		}
		if c.help != "" {
			s.send(c.kind, c.name, c.help, float64(c.value), l)
		}
	}
}

func (s sender) send(kind prometheus.ValueType, name, help string, value float64, l labels) {
	if kind == prometheus.CounterValue {
		name += "_total"
	}
	s.out <- prometheus.MustNewConstMetric(s.describe(name, help, l), kind, value)
}

func (s sender) gauge(name, help string, value float64, l labels) {
	s.send(prometheus.GaugeValue, name, help, value, l)
}

func (s sender) counter(name, help string, value float64, l labels) {
	s.send(prometheus.CounterValue, name, help, value, l)
}

// times sends a histogram, whose buckets are cumulative.
func (s sender) times(name, help string, h *histogram.Times, l labels) {
	buckets := make(map[float64]uint64, len(histogram.Bounds))
	n := uint64(0)
	for i, b := range histogram.Bounds {
		n += h.Buckets[i]
		buckets[b.Seconds()] = n
	}
	s.out <- prometheus.MustNewConstHistogram(s.describe(name, help, l), h.Count(), h.Seconds(), buckets)
}

func (p *Parts) sendPool(s sender) {
	s.gauge("build_info", "The version of the agent and its cluster; the value is always 1.", 1, labels{"version": p.Version, "cluster": p.Cluster})

	g := p.Conns.Pool.Stats()
	for _, status := range []membership.Status{membership.Alive, membership.Suspect, membership.Failed, membership.Left} {
		s.gauge("members", "Members of the pool that this node knows, itself included.", float64(g.Members[status]), labels{"status": string(status)})
	}
	s.gauge("gossip_health_score", "Trouble of this node's own gossip: 0 is healthy, and from 3 on it may wrongly count others as failed.", float64(g.HealthScore), nil)
	s.gauge("gossip_streams", "Streams of gossip that other members have open.", float64(g.Streams), nil)

	if p.PKI != nil {
		end, _ := p.PKI.Ends()
		s.gauge("certificate_end_timestamp_seconds", "When this node's certificate ends, with -tls-cert.", float64(end.Unix()), nil)
	}

	p.Conns.Pool.AwaitFigures(p.Conns.Context)
	slots, busy := 0, 0
	for m := range p.Conns.Pool.Present() {
		if m.Has(membership.RoleWorker) && m.Available {
			slots += m.Slots
			busy += m.Busy
		}
	}
	s.gauge("pool_slots", "Slots of all available workers that are present in the pool.", float64(slots), nil)
	s.gauge("pool_slots_busy", "Slots in use on all available workers that are present in the pool.", float64(busy), nil)
}

// keepersPatience is how long the metrics wait for the keepers.
const keepersPatience = 200 * time.Millisecond

// recentKeepers returns the keepers' current status. If that takes longer than keepersPatience
// because a keeper isn't responding, it returns the previous status, or nil.
func (p *Parts) recentKeepers() *api.Keepers {
	answered := p.askKeepers.DoChan("", func() (any, error) {
		k := p.Keepers(p.Conns.Context)
		p.lastKeepers.Store(&k)
		return nil, nil
	})

	select {
	case <-answered:
	case <-time.After(keepersPatience):
	}
	return p.lastKeepers.Load()
}

func (p *Parts) sendKeepers(s sender, all *api.Keepers) {
	lacking, majority := 0.0, 0.0
	for _, k := range all.Keepers {
		if k.Lacks != "" {
			lacking++
		}
		if k.ID == p.Conns.Pool.Self().ID {
			s.gauge("keeper_last_entry", "Index of the last entry in the log of this keeper.", float64(k.LastEntry), nil)
			s.gauge("keeper_missing_files", "Files that this keeper lacks.", float64(k.MissingFiles), nil)
			s.gauge("keeper_free_bytes", "Free space on the disk of this keeper.", float64(k.FreeBytes), nil)
		}
	}

	if all.Majority {
		majority = 1
	}
	s.gauge("keepers", "Hosts that keep the detached jobs of the pool.", float64(len(all.Keepers)), nil)
	s.gauge("keepers_lacking", "Keepers that are away, or have no full copy.", lacking, nil)
	s.gauge("keepers_majority", "1 if the keepers have a leader; otherwise 0, and scagent keep names the remedy.", majority, nil)
}

func (p *Parts) isKeeper() bool { return p.Conns.Pool.Self().Traits.Has(membership.Keeper) }

func (p *Parts) sendWorker(s sender) {
	l := p.Worker.Load()
	n := p.Worker.Stats()
	available := 0.0
	if p.Conns.Pool.Self().Available {
		available = 1
	}

	s.gauge("slots", "Attempts that this worker runs at once.", float64(l.Slots), nil)
	s.gauge("slots_busy", "Slots of this worker that are in use.", float64(l.Busy), nil)
	s.gauge("available", "1 if this worker accepts new tasks, otherwise 0.", available, nil)
	s.gauge("worker_queue_length", "Attempts that wait for a slot on this worker.", float64(l.Queued), nil)
	s.counter("task_output_bytes", "Bytes that ended attempts on this worker wrote to standard output and standard error.", float64(n.OutputBytes), nil)

	for code, n := range withAllRejections(n.Rejected) {
		s.counter("worker_attempts_rejected", "Attempts that this worker rejected.", float64(n), labels{"reason": reasonOf(code)})
	}
	for e, h := range withUsualOutcomes(n.Ran) {
		s.times("attempt_run_seconds", "How long attempts ran on this worker, by kind of task and how they ended.", &h, labels{"kind": string(e.Kind), "outcome": reasonOf(e.Code)})
	}
}

// reasonOf returns a code as the API writes it, and "ok" for success.
func reasonOf(c tasks.Code) string {
	if c == tasks.OK {
		return "ok"
	}
	return c.String()
}

// sizeOfFiles returns the total size of the files in a directory.
func sizeOfFiles(dir string) (n int64) {
	files, _ := os.ReadDir(dir) // unreadable files do not count
	for _, f := range files {
		if i, err := f.Info(); err == nil && i.Mode().IsRegular() {
			n += i.Size()
		}
	}
	return n
}

// Path is the path of the metrics.
const Path = "/metrics"

const (
	maxConns     = 64               // for Listen; further connections wait
	writeTimeout = 30 * time.Second // for a client to read an answer
)

// NewServer returns a server of the metrics, and nothing else.
func NewServer(metrics http.Handler) *http.Server {
	mux := http.NewServeMux()
	mux.Handle("GET "+Path, metrics)
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, fmt.Sprintf("there is no %s %.200q here: expected GET %s", r.Method, r.URL.Path, Path), http.StatusNotFound)
	})

	s := api.NewServer(mux)
	s.WriteTimeout = writeTimeout
	return s
}

// Listen listens at ADDR:PORT, or at all addresses of this host if ADDR is empty.
func Listen(ctx context.Context, addr string) (net.Listener, error) {
	_, port, err := net.SplitHostPort(addr)
	_, portErr := strconv.ParseUint(port, 10, 16)
	if err != nil || portErr != nil {
		return nil, fmt.Errorf("-metrics %.100q: expected ADDR:PORT, such as 127.0.0.1:9464, or :9464 for all addresses", addr)
	}

	l, err := server.Listen(ctx, "tcp", addr, maxConns)
	if err != nil {
		return nil, fmt.Errorf("-metrics: %w", err)
	}
	return l, nil
}
