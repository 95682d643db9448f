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
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/ownership"
	"github.com/scagent/scagent/tasks/policy"
	"github.com/scagent/scagent/tasks/store/blob"
)

// Config configures an Agent. Start from DefaultConfig; New copies it.
type Config struct {
	// Name is a display name of at most 64 bytes. Default: the host's name, with -2 for
	// the second agent on a host, and so on.
	Name string
	// Roles are what the node does. Default: worker and master.
	Roles []membership.Role
	// Cluster separates pools: nodes join only nodes with the same cluster. Default: "default".
	Cluster string
	// Version is shown to other nodes. It may have any length; gossip carries a short
	// form of a long one. Default: the version of this module.
	Version string

	// ResolveImage fetches an image that a request of the HTTP API names by a reference in a registry. The program
	// scagent sets it. Default: such a request is refused, and its client must send the layers.
	ResolveImage api.ImageResolver

	// Bind is ADDR or ADDR:PORT. Default: [::]:44201, or a free port if that one is taken.
	// A taken port is an error if Bind names the port or if the agent is a tracker.
	Bind string
	// Advertise is ADDR or ADDR:PORT at which other nodes reach this one. Default:
	// the address of the default route's interface, and the bound port.
	Advertise string
	// Iface names the interface to advertise and to multicast on. Default: all.
	Iface string
	// Join are addresses to join at, see membership.Config.Seeds.
	Join []string
	// Multicast finds other agents on the LAN. Default: true.
	Multicast bool
	// SecretFile has the cluster's secret, see package agent/secret. The agent reads it
	// again when it changes, and updates it when the pool's secret was replaced. Empty:
	// no secret, and the agent accepts only hosts on its own networks. See DefaultSecretFile.
	SecretFile string
	// NewSecretFile is where an agent without a secret stores the one that comes with an invitation. It then
	// closes Done, and the program creates it again with this file as SecretFile. Empty: the agent rejects
	// invitations.
	NewSecretFile string
	// PKI has certificates of your own authority, which replace those made from the secret.
	PKI *secret.PKI
	// Insecure lets an agent without a secret accept hosts beyond its LAN.
	Insecure bool
	// NoRelay keeps this node from relaying traffic between nodes that cannot connect to each
	// other; see docs/operate/security.md. Nodes without a secret never relay.
	NoRelay bool
	// Profile is lan, wan or local, see membership. Default: lan.
	Profile string

	// Policy limits what tasks may do here. Default: everything. The default of RunAs is
	// the agent's own user, or nobody for an agent of root without a secret; only root
	// can set it. Registered functions run inside the agent, and so as the agent's user.
	Policy policy.Policy
	// Slots is how many tasks run at once. Default: the number of CPUs that the agent may use.
	Slots int
	// Guest makes tasks yield to the host's own user. Their processes get the lowest priority, and the worker gets no
	// new tasks while the host is on battery or busy with other programs; see docs/operate/lending.md. Registered
	// functions run inside the agent, and keep its priority. Default: false.
	Guest bool
	// TaskEnv has variables for all setups and tasks that run as programs on this host. An entry is NAME=VALUE, or NAME for
	// the agent's own value. Every submitter can read them. Variables of a task or its image replace them, and
	// a path that the task may not read is left out. Default: none.
	TaskEnv []string
	// Resources are what tasks can reserve with tasks.Options.Need, by name. Default: the host's memory in bytes, and the
	// GPUs that are found, which gpu: 0 hides. With more GPUs than cards, tasks share the cards.
	Resources tasks.Resources
	// CacheBytes limits the caches that keep inputs, results, setups, images and repositories for
	// later tasks. They drop the least recently used entries first. Entries in use do not count.
	// Setups, images and repositories stay for a minute after their last use, whatever the limit.
	// 0: no cache. Default: -1, which is a quarter of the disk of StateDir, and at most half
	// of the space that is free without the unused entries.
	CacheBytes int64
	// Unavailable starts the agent with a worker that gets no tasks, see SetAvailable.
	Unavailable bool
	// Data is the user's JSON about the node, at most about 256 KiB.
	Data json.RawMessage
	// KeepSettings stores the values of SetAvailable and SetData in the state directory,
	// for later starts. Keys of Data that have changed since the last start take
	// precedence over stored ones. Default: false.
	KeepSettings bool
	// StopsWithin is the longest time that the program needs from Leave or BeginStop to the end of Close, not counting
	// the grace of tasks. "scagent leave" and a restarted agent wait this long for the state directory. Default: unknown.
	StopsWithin time.Duration
	// Lease is how long a worker may be silent before its tasks also start elsewhere. With the default, a master waits
	// longer for older attempts, and sessions and detached at-most-once tasks outlast an outage, unless FixedLease is set.
	// Default: 3s.
	Lease      time.Duration
	FixedLease bool
	// Grace is how long the agent waits after it has asked a process to end, before it kills the
	// process. Default: 5s.
	Grace time.Duration
	// IdleExit makes the agent leave the pool and close Done when it has had no work for this long, and holds nothing
	// that is still needed; see docs/operate/borrowed-hosts.md. Default: 0, it stays.
	IdleExit time.Duration

	// Retain is how long the agent keeps submitted tasks on disk after their run has ended. Only
	// time in which an agent with this StateDir runs counts. RetainTasks limits their number, and
	// RetainBytes their size together with their output files. The results of detached jobs wait
	// longer for their reader, see docs/operate/disk.md.
	// Default: 24h, 100,000, and 10 GiB or a tenth of the free space on
	// the disk of StateDir at the start, whichever is less, but at least what is stored then.
	Retain      time.Duration
	RetainTasks int
	RetainBytes int64

	// HTTP is 127.0.0.1:PORT, or another loopback address, for the API over TCP. Clients
	// need the token in the state directory. Port 0 is any free one. Default: the API is
	// served only on the agent's socket.
	HTTP string
	// Metrics is ADDR:PORT, where the agent serves its metrics and nothing else. Every host that
	// can connect can read them. Default: only the API serves them.
	Metrics string
	// APIGroup is the name or number of a group whose members may use the API's socket,
	// and therefore submit tasks. Default: only the agent's user and root may.
	APIGroup string

	// StateDir keeps the node's key and files. Default: see package home.
	StateDir string
	// Program names this program, for an agent without StateDir. Its copies on a host keep their state apart from that of other
	// programs, share keys and schedules, and take over each other's jobs. Agents are not copies if their secrets differ, or if
	// their names differ and they share no function. Empty: the agent behaves as scagent agent does.
	// Default: the import path of the main package, or else the name of the executable without a version at its end.
	Program string
	// Temporary agents have no socket, and do not count in the numbering of the host's agents. Without StateDir they
	// use a new directory that Close removes, and keep no jobs on disk.
	Temporary bool

	// History is a file to which the agent appends each step of its tasks, for tests; see
	// package history. It grows without limit. Default: none.
	History string

	// Network and BeaconNetwork replace the machine's, for tests or for a program's own listener, see port.Network.
	Network       port.Network
	BeaconNetwork beacon.Network

	// Hooks are commands that run on this host, as the agent's user, when events happen;
	// see package hook. HookTimeout limits the time of each. Default: none, 30s.
	Hooks       []hook.Hook
	HookTimeout time.Duration

	// Propagate adds to the metadata of each call, job and submission, see tasks.WithMetadata. A program sets it to pass on
	// the trace context of ctx. It is called concurrently. Default: nothing is added.
	Propagate func(ctx context.Context, metadata map[string]string)

	// OnEvent is called when a member joins, leaves or changes, in order, one call at a
	// time. A panic in it is logged. To follow the present members, use Agent.WatchMembers.
	// A change of role has a type such as membership.WorkerAvailable, and any other change is a membership.MemberUpdate. Agents
	// can disagree about the members for a few seconds, or for as long as the network is partitioned.
	OnEvent func(membership.Event)

	// Logger receives the log in lines that begin with a level, such as [INFO], by which a filter
	// of package logutils can select them. If Slog is set it receives the log instead, with levels
	// and attributes. Default: no log.
	Logger *log.Logger
	Slog   *slog.Logger
	// TellsTrust turns off the warning at the start that says who may run tasks here. Programs that
	// show Info.Trust to their user set it. An agent without a log writes the warning to slog's
	// default logger. An agent that runs only registered functions never logs it.
	TellsTrust bool
}

const defaultLease = 3 * time.Second

const (
	defaultRetain      = 24 * time.Hour
	defaultRetainTasks = 100_000
)

// DefaultConfig returns the configuration of `scagent agent` without flags.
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

// poolConfig returns the configuration of the pool. openPool adds what is known only at the start.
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

// hostName returns the name of the n-th agent of this host.
func hostName(n int) string {
	h, _ := ownership.Hostname()
	return nodeName(h, n)
}

// nodeName returns the name of the n-th agent of the host h.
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

// advertise returns the address of Advertise, with the port of the bound one if it names none.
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

// CheckHost returns an error if an agent with this configuration could not start on this host.
// It starts nothing, so it does not find every reason.
func (c *Config) CheckHost() error {
	if err := c.check(); err != nil {
		return err
	}

	access, err := c.access()
	if err != nil {
		return err
	}
	if c.SecretFile != "" {
		if _, err := secret.Load(c.SecretFile); err != nil {
			return err
		}
	}
	if err := access.CheckSeeds(c.Join); err != nil {
		return err
	}

	maySwitchUser := c.SecretFile == "" || c.Policy.RunAs != ""
	if c.has(membership.RoleWorker) && maySwitchUser {
		// Without StateDir the agent creates a directory that its tasks can reach.
		if _, err := c.taskUser(cmp.Or(c.StateDir, "/"), ""); err != nil {
			return err
		}
	}

	_, err = home.OSEnv().CheckGroup(c.APIGroup)
	return err
}

// These methods change the Config of a running agent, and so does SetGivenData.

// SetJoin replaces Config.Join. Addresses that have not answered yet are tried at once.
func (a *Agent) SetJoin(addrs []string) error {
	if err := a.running(); err != nil {
		return err
	}

	if err := a.access.CheckSeeds(addrs); err != nil {
		return err
	}
	return a.pool.SetSeeds(invite.Seeds(addrs, a.cfg.SecretFile))
}

// SetSlots changes Config.Slots. Running tasks continue, even if there are more of them
// than slots now.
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

// SetRetain changes Config.Retain, RetainTasks and RetainBytes.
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

// retainBytes returns bytes, or the default for 0. The default removes nothing that is stored already, or a
// disk that fills up would cost results.
func retainBytes(bytes int64, m *master.Master, h *home.Home) int64 {
	if bytes == 0 {
		return max(blob.DefaultCacheBytes(h.StateDir), m.Stats().RetainedBytes)
	}
	return bytes
}

// SetHooks replaces Config.Hooks and HookTimeout. It stops running commands of the old
// hooks. It must not be called concurrently with Close.
func (a *Agent) SetHooks(hooks []hook.Hook, timeout time.Duration) error {
	if err := a.running(); err != nil {
		return err
	}
	return a.setHooks(hooks, timeout, a.feed.Last())
}

// hasFixedLease reports whether the user has chosen the lease.
func (c *Config) hasFixedLease() bool { return c.FixedLease || c.Lease != defaultLease }
