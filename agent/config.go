package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/hook"
	"github.com/scagent/scagent/agent/internal/host"
	"github.com/scagent/scagent/agent/internal/keeper"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/beacon"
	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/policy"
	"github.com/scagent/scagent/tasks/store/blob"
)

// Config configures an Agent. Start from EmbeddedConfig or DefaultConfig, which set the defaults
// given below; the zero Config is invalid. New makes a shallow copy, so setting a field later has
// no effect, but don't modify the slices and maps that you have passed.
type Config struct {
	// Name is the node's display name, of at most 64 bytes. Default: the host name, with the suffix
	// -2 for the second agent on a host, and so on.
	Name string
	// Roles say what the node does. A worker runs tasks, a master submits them, and a tracker helps
	// other hosts to join. Default: worker and master.
	Roles []membership.Role
	// Cluster is the name of the pool. A node joins only nodes with the same name. Default:
	// "default".
	Cluster string
	// Version is the version that other nodes display for this one. It may have any length, but a
	// long one is shortened in gossip. Default: the version of this module.
	Version string

	// ResolveImage is set by the scagent command, and other programs can leave it nil. It downloads
	// a container image when a request to the HTTP API refers to one in a registry. Default: such
	// requests are refused, so clients must upload the layers.
	ResolveImage api.ImageResolver

	// Bind is the address to listen on for other nodes, as ADDR or ADDR:PORT. Default: [::]:44201,
	// or a free port if that one is in use. If Bind includes a port, or if the agent is a tracker,
	// a port that is in use is an error.
	Bind string
	// Advertise is the address at which other nodes reach this one, as ADDR or ADDR:PORT. Default:
	// the address in Bind, or else the host's addresses, starting with the default route's
	// interface. The port defaults to the one that the agent listens on.
	Advertise string
	// Iface is the name of the network interface to advertise and to use for multicast. Default:
	// all interfaces.
	Iface string
	// Join lists addresses of members through which to join the pool, such as "host" or
	// "host:port". Each is retried until it answers. See membership.Config.Seeds for all forms.
	// Default: none, which is enough on a LAN with multicast.
	Join []string
	// Multicast makes the agent find other agents on the LAN by itself. Default: true.
	Multicast bool
	// SecretFile is the path of an existing file with the pool's secret. The agent rereads the file
	// when it changes, and rewrites it when the pool gets a new secret. See package agent/secret.
	//
	// Default: the secret that this user's scagent commands use, which Start creates if it is missing.
	// The agent then joins only this user's agents, and the hosts that have been paired with them.
	SecretFile string
	// NewSecretFile replaces the default for SecretFile with a secret of the program's own, which
	// Start creates at this path if it is missing. Default: none.
	NewSecretFile string
	// Open runs the agent without a secret, so that it trusts every host on its LAN, or every host
	// that reaches a custom Network. Start fails if there is a secret that other hosts may have. The
	// variable SCAGENT_OPEN=true has the same effect, except that such a secret then wins. Default:
	// false.
	Open bool
	// PKI provides certificates from your own certificate authority, and requires a secret.
	// Default: nil, so certificates are derived from the secret.
	PKI *secret.PKI
	// Insecure implies Open, and also accepts hosts from outside the LAN. Default: false.
	Insecure bool
	// NoRelay stops this node from relaying traffic between nodes that cannot connect to each
	// other; see docs/operate/networks.md. Nodes without a secret never relay. Default: false.
	NoRelay bool
	// Profile adapts failure detection to the network: "lan", "wan" for slow or lossy paths, or
	// "local" if all nodes are on one host. Default: "lan".
	Profile string

	// Policy limits what tasks may do on this host. DefaultConfig allows everything, and
	// EmbeddedConfig allows only registered functions.
	//
	// Policy.RunAs defaults to the agent's own user, or to "nobody" if the agent runs as root
	// and has no secret, or one that scagent made unasked. Only root can choose another user. Registered
	// functions run inside the agent, so they always run as the agent's user.
	Policy policy.Policy
	// Slots is how many tasks this node runs at once, and must be at least 1. Default: the number
	// of CPUs that the agent may use.
	Slots int
	// Guest makes tasks yield to the person who uses this host. Their processes get the lowest
	// priority, and the worker gets no new tasks while the host is on battery or busy with other
	// programs; see docs/operate/lending.md. Registered functions run inside the agent, so their
	// priority doesn't change. Default: false.
	Guest bool
	// TaskEnv lists environment variables for every task process and setup on this host. An entry
	// is NAME=VALUE, or just NAME to pass on the agent's own value. Anyone who submits tasks can
	// read them. Variables set by a task or its image take precedence, and a path that the task may
	// not read is left out. Default: none.
	TaskEnv []string
	// Resources lists the amounts that tasks can reserve with tasks.Options.Need. Default: the
	// host's memory in bytes, and the GPUs that the agent detects. Set "gpu" to 0 to hide the GPUs.
	// Set it to more than the number of cards to let tasks share them.
	Resources tasks.Resources
	// CacheBytes limits the disk space for cached inputs, results, setups, images and repositories.
	// The least recently used entries are removed first, and entries in use don't count. Setups,
	// images and repositories are kept for a minute after their last use, whatever the limit. 0
	// turns caching off.
	//
	// Default: -1, which means a quarter of the disk that holds StateDir, but at most half of the
	// space that would be free without the unused entries.
	CacheBytes int64
	// Unavailable starts the worker as unavailable, so that it gets no tasks until
	// SetAvailable(true) is called. Default: false.
	Unavailable bool
	// Data is any JSON that describes this node, of at most about 256 KiB. Queries such as
	// tasks.Where(`data.rack == 4`) select workers by it. Default: none.
	Data json.RawMessage
	// KeepSettings saves the values passed to SetAvailable and SetData in the state directory, and
	// restores them at the next start. Keys of Data that have changed since the last start take
	// precedence over the saved ones. Default: false.
	KeepSettings bool
	// StopsWithin is the longest time that the program needs from Leave or BeginStop to the end of
	// Close, not counting the tasks' grace periods. `scagent leave` and a restarted `scagent agent`
	// wait this long for the state directory to become free. Default: 0, meaning unknown.
	StopsWithin time.Duration
	// Lease is how long a worker may be silent before its tasks are restarted elsewhere. It must be
	// at least 100ms. Default: 3s.
	//
	// The default is only a minimum: the master waits longer for a task that has already run for a
	// long time, and exec and forward sessions and detached at-most-once tasks survive an outage.
	// Any other value is applied exactly, except that an interrupted transfer of result files gets
	// up to 30s to resume.
	Lease time.Duration
	// FixedLease makes the agent apply Lease exactly, even if it has its default value. Default:
	// false.
	FixedLease bool
	// Grace is how long the agent waits after it has asked a process to end, before it kills the
	// process. A task can set its own period with tasks.Options.Grace. Default: 5s.
	Grace time.Duration
	// IdleExit makes the agent leave the pool and close Done once it has had no work for this long,
	// and stores nothing that is still needed; see docs/operate/borrowed-hosts.md. Default: 0,
	// which keeps it running.
	IdleExit time.Duration

	// Retain is how long the agent keeps a job's tasks on disk after the job has ended. The time
	// counts only while an agent with this StateDir is running. Unread results of detached jobs are
	// kept longer; see docs/operate/disk.md. Default: 24h.
	Retain time.Duration
	// RetainTasks limits the number of ended tasks that are kept. Default: 100,000.
	RetainTasks int
	// RetainBytes limits the size of the ended tasks that are kept, including their output files.
	// Default: 0, which means 10 GiB or a tenth of the free space on the disk of StateDir at
	// startup, whichever is less, but at least the size of what is already stored.
	RetainBytes int64

	// HTTP is a loopback address, such as 127.0.0.1:PORT, at which to serve the local API over TCP.
	// Port 0 picks a free port. Clients need the token from the state directory. Default: the API
	// is served only on the agent's socket.
	HTTP string
	// Metrics is an address, as ADDR:PORT, at which the agent serves its metrics and nothing else.
	// Any host that can connect can read them. Default: only the local API serves them.
	Metrics string
	// APIGroup is the name or number of a group whose members may use the API's socket,
	// and therefore submit tasks. Default: only the agent's user and root may.
	APIGroup string

	// StateDir is the directory for the node's key, jobs and files. Default: a directory below
	// ~/.local/state/scagent, or below /var/lib/scagent for root; see package agent/home.
	StateDir string
	// Program identifies this program when StateDir is empty. Copies of the same program on one
	// host share job keys and schedules, take over each other's jobs, and keep their state apart
	// from other programs. Two agents don't count as copies if their secrets differ, or if their
	// names differ and they have no function in common. If Program is empty, the agent behaves like
	// `scagent agent`.
	//
	// Members on any host that have the same Program and register a job's function are replicas.
	// Even without keepers, they run a job with a key only once, and a schedule only once in each
	// period, as long as they can reach each other.
	//
	// Default: the import path of the main package, or else the executable's name without a version
	// suffix.
	Program string
	// Temporary creates a short-lived agent, as for a test. It has no socket, and isn't counted
	// when the host's agents are numbered. Unless StateDir is set, it keeps no jobs on disk, and
	// uses a new directory that Close removes. Default: false.
	Temporary bool

	// History is for scagent's own tests. It is the path of a file to which the agent appends each
	// step of its tasks; see package history. The file grows without limit. Default: none.
	History string

	// Network replaces the host's network, for tests or to supply the program's own listener; see
	// port.Network. It must not be nil. Default: port.Machine.
	Network port.Network
	// BeaconNetwork replaces the host's network for multicast discovery, as in tests. Default: the
	// host's network.
	BeaconNetwork beacon.Network

	// Hooks are commands that run on this host, as the agent's user, when events happen; see
	// package hook. Default: none.
	Hooks []hook.Hook
	// HookTimeout limits each run of a hook, and must be positive. Default: 30s.
	HookTimeout time.Duration

	// Propagate is called for each call, job and submission, and may add entries to its metadata
	// (see tasks.WithMetadata). Use it to pass on the trace context of ctx. It must be safe for
	// concurrent use. Default: nothing is added.
	Propagate func(ctx context.Context, metadata map[string]string)

	// OnEvent is called when a member joins, leaves or changes. Calls are made in order, one at a
	// time, and a panic is logged. To keep track of the current members, Agent.WatchMembers is
	// easier. Default: nil.
	//
	// If a member becomes available or unavailable in a role, for example by joining or leaving,
	// the event has a type such as membership.WorkerAvailable. Any other change has the type
	// membership.MemberUpdate. Agents can disagree about the members for a few seconds, or for as
	// long as the network is partitioned.
	OnEvent func(membership.Event)

	// Logger receives the agent's log as lines that begin with a level, such as [INFO], which
	// package logutils can filter. It must not be nil. Default: a logger that discards everything.
	Logger *log.Logger
	// Slog, if set, receives the log instead of Logger, with levels and attributes. Default: nil.
	Slog *slog.Logger
	// TellsTrust turns off the startup warning about who may run tasks on this host. Set it if the
	// program shows Info.Trust to its user. An agent without a log sends that warning to slog's
	// default logger, and an agent that runs only registered functions never logs it. Default:
	// false.
	TellsTrust bool
}

const defaultLease = 3 * time.Second

const (
	defaultRetain      = 24 * time.Hour
	defaultRetainTasks = 100_000
)

// DefaultConfig returns the configuration that `scagent agent` starts from. Unlike that command, it
// leaves KeepSettings off. It lets members run any command on this host, so most programs
// should use EmbeddedConfig instead.
func DefaultConfig() Config {
	return Config{
		Roles:       []membership.Role{membership.RoleWorker, membership.RoleMaster},
		Cluster:     "default",
		Program:     programName(),
		Version:     Version(),
		Multicast:   true,
		Profile:     membership.ProfileLAN,
		Slots:       facts.CPUs(),
		CacheBytes:  -1,
		Lease:       defaultLease,
		Grace:       5 * time.Second,
		Retain:      defaultRetain,
		RetainTasks: defaultRetainTasks,
		HookTimeout: hook.DefaultTimeout,
		Network:     port.Machine,
		Logger:      log.New(io.Discard, "", 0),
	}
}

// EmbeddedConfig returns the configuration for a program that embeds an agent: other nodes can call
// only the functions that the program registers. The program itself can submit tasks of any kind.
//
// The build tag scagent_small makes such a program smaller. It then runs no JavaScript and serves no metrics.
func EmbeddedConfig() Config {
	c := DefaultConfig()
	c.Policy.Kinds = []tasks.Kind{tasks.Function}
	return c
}

func (c *Config) check() error {
	switch {
	case c.Slots < 1:
		return fmt.Errorf("agent: invalid Slots %d: expected at least 1", c.Slots)
	case c.Lease < 100*time.Millisecond:
		return fmt.Errorf("agent: invalid Lease %v: expected at least 100ms", c.Lease)
	case c.Retain <= 0 || c.RetainTasks < 1:
		return fmt.Errorf("agent: invalid Retain %v or RetainTasks %d: both must be positive", c.Retain, c.RetainTasks)
	case c.RetainBytes < 0:
		return fmt.Errorf("agent: invalid RetainBytes %d: expected a positive size, or 0 for the default", c.RetainBytes)
	case c.HookTimeout <= 0:
		return fmt.Errorf("agent: invalid HookTimeout %v: expected a positive duration", c.HookTimeout)
	case c.Grace <= 0:
		return fmt.Errorf("agent: invalid Grace %v: expected a positive duration", c.Grace)
	case c.IdleExit < 0:
		return fmt.Errorf("agent: invalid IdleExit %v: expected a positive duration, or 0 to keep running", c.IdleExit)
	case c.Network == nil:
		return fmt.Errorf("agent: Network is nil; hint: use or embed the Network of DefaultConfig")
	case c.Logger == nil:
		return fmt.Errorf("agent: Logger is nil; hint: start from DefaultConfig")
	case !utf8.Valid(c.Data):
		return fmt.Errorf("agent: Data is not valid UTF-8")
	case small && (c.Metrics != "" || slices.Contains(c.Policy.Kinds, tasks.JS)):
		return errors.New("agent: this build supports neither Metrics nor the kind js in Policy; hint: build without -tags scagent_small")
	case c.Temporary && c.APIGroup != "":
		return fmt.Errorf("agent: APIGroup %q can't be used with Temporary, because a temporary agent has no socket", c.APIGroup)
	}

	if c.HTTP != "" {
		if _, err := api.ParseTCP(c.HTTP); errors.Is(err, api.ErrNotLoopback) {
			return fmt.Errorf("-http %q: %w; hint: use 127.0.0.1:PORT, and connect from other hosts with: ssh -L PORT:127.0.0.1:PORT HOST", c.HTTP, err)
		} else if err != nil {
			return fmt.Errorf("-http %q: %w", c.HTTP, err)
		}
	}

	for _, h := range c.Hooks {
		if err := h.Check(); err != nil {
			return fmt.Errorf("agent: hook %q: %w", h, err)
		}
	}

	if err := host.CheckTaskEnv(c.TaskEnv); err != nil {
		return err
	}
	if _, _, err := port.ParseBind(c.Bind); err != nil {
		return err
	}
	if _, err := tasks.ParseResources(c.Resources.String()); err != nil {
		return fmt.Errorf("agent: invalid Resources %s: %w", c.Resources, err)
	}
	if err := c.Policy.Validate(); err != nil {
		return fmt.Errorf("agent: Policy: %w", err)
	}
	if c.Advertise != "" {
		if _, err := c.advertise(netip.AddrPort{}); err != nil {
			return err
		}
	}

	m := c.poolConfig()
	if err := m.Validate(); err != nil {
		return fmt.Errorf("agent: %w", err)
	}
	return nil
}

// poolConfig returns the membership configuration that follows from c. openPool adds the values
// that are known only at the start.
func (c *Config) poolConfig() membership.Config {
	m := membership.DefaultConfig()
	m.Name = c.Name
	m.Cluster = c.Cluster
	m.Version = gossipVersion(c.Version)
	m.Profile = c.Profile
	m.Seeds = c.Join
	m.Logger = c.Logger
	m.Roles = c.Roles
	m.Document.Data = c.Data

	if c.has(membership.RoleWorker) {
		m.Slots = c.Slots
	}
	return m
}

func (c *Config) has(r membership.Role) bool { return slices.Contains(c.Roles, r) }

// hostName returns the default name of the n-th agent on this host.
func hostName(n int) string {
	h, _ := ownership.Hostname()
	return nodeName(h, n)
}

// nodeName returns the default name of the n-th agent on the host named h.
func nodeName(h string, n int) string {
	if h == "" {
		h = "node"
	}

	h = h[:min(len(h), 56)]
	if n > 1 {
		return fmt.Sprintf("%s-%d", h, n)
	}
	return h
}

// advertise parses c.Advertise. If that has no port, the port of bound is used.
func (c *Config) advertise(bound netip.AddrPort) (netip.AddrPort, error) {
	at, hasPort, err := port.ParseBind(c.Advertise)
	isIncomplete := strings.HasPrefix(c.Advertise, ":") || hasPort && at.Port() == 0
	if err != nil || isIncomplete {
		return at, fmt.Errorf("invalid advertise address %q: expected IP or IP:PORT, with a port from 1 to 65535", c.Advertise)
	}

	if !hasPort {
		at = netip.AddrPortFrom(at.Addr(), bound.Port())
	}
	return at, nil
}

// CheckHost returns an error if an agent with this configuration could not start on this host, for
// example because the secret file is unreadable. It starts nothing, so Start can still fail for
// other reasons.
func (c *Config) CheckHost() error {
	if err := c.check(); err != nil {
		return err
	}

	file, isOpen, err := c.chooseSecret()
	if err != nil {
		return err
	}
	access, err := c.access(isOpen)
	if err != nil {
		return err
	}
	if file != "" {
		if _, err := secret.Load(file); err != nil {
			return err
		}
	}
	if err := access.CheckSeeds(c.Join); err != nil {
		return err
	}

	if c.has(membership.RoleWorker) {
		// Without StateDir the agent creates a directory that its tasks can reach.
		if _, err := c.taskUser(cmp.Or(c.StateDir, "/"), file, ""); err != nil {
			return err
		}
	}

	_, err = home.OSEnv().CheckGroup(c.APIGroup)
	return err
}

// The methods below, like SetGivenData, change the Config of a running agent.

// SetJoin replaces the addresses that a running agent joins, which start out as Config.Join. Those
// that have not answered yet are tried at once. It returns an error if an address is invalid.
func (a *Agent) SetJoin(addrs []string) error {
	if err := a.running(); err != nil {
		return err
	}

	if err := a.access.CheckSeeds(addrs); err != nil {
		return err
	}
	if err := a.pool.SetSeeds(invite.Seeds(addrs, a.cfg.SecretFile)); err != nil {
		return err
	}

	addrs = slices.Clone(addrs)
	a.seeds.Store(&addrs)
	return nil
}

// SetSlots changes Config.Slots in a running agent. Running tasks continue, even if they exceed the
// new number. It does nothing if the agent has no worker role.
func (a *Agent) SetSlots(n int) error {
	if err := a.running(); err != nil {
		return err
	}

	if a.worker == nil {
		return nil
	}

	if err := a.worker.SetSlots(n); err != nil {
		return err
	}
	return a.pool.SetSlots(n)
}

// SetRetain changes Config.Retain, RetainTasks and RetainBytes in a running agent. It returns an
// error unless age and tasks are positive and bytes is at least 0, which selects the default.
func (a *Agent) SetRetain(age time.Duration, tasks int, bytes int64) error {
	if err := a.running(); err != nil {
		return err
	}
	if age <= 0 || tasks < 1 || bytes < 0 {
		return fmt.Errorf("agent: invalid Retain %v, RetainTasks %d or RetainBytes %d: the first two must be positive, and the third can't be negative", age, tasks, bytes)
	}

	a.changedRetention.Store(&keeper.Retention{Age: age, Tasks: tasks, Bytes: bytes})
	if a.journal != nil && a.cfg.has(membership.RoleMaster) { // only masters keep tasks on disk
		a.master.SetRetain(age, tasks, retainBytes(bytes, a.master, a.home))
	}
	return nil
}

// retainBytes returns bytes, or the default limit if bytes is 0. The default is never less than
// what is already stored, so that a disk that fills up doesn't cause results to be removed.
func retainBytes(bytes int64, m *master.Master, h *home.Home) int64 {
	if bytes == 0 {
		return max(blob.DefaultCacheBytes(h.StateDir), m.Stats().RetainedBytes)
	}
	return bytes
}

// SetHooks replaces Config.Hooks and HookTimeout in a running agent, and stops any of the old
// hooks' commands that are still running. It must not be called concurrently with Close.
func (a *Agent) SetHooks(hooks []hook.Hook, timeout time.Duration) error {
	if err := a.running(); err != nil {
		return err
	}
	return a.setHooks(hooks, timeout, a.feed.Last())
}

// hasFixedLease reports whether the user has chosen the lease. If so, it isn't extended for
// long-running tasks, at-most-once tasks or sessions.
func (c *Config) hasFixedLease() bool { return c.FixedLease || c.Lease != defaultLease }
