package agentcmd

import (
	"cmp"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/hook"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/policy"
)

// Options are the options of an agent, from flags, environment and files. Options that are
// not in agent.Config, or have another form there, have a field of their own.
type Options struct {
	agent.Config // complete after check and agentConfig

	roles               []string
	noMulticast         bool
	relay               string
	data                DataValue
	drainTimeout        time.Duration
	logLevel, logFormat string
	config, onEvent     []string

	tlsCA, tlsCert, tlsKey string
	policyFile, runAs      string
	allow                  []string

	flags   *cmdflag.Set
	from    map[string]string // the source of each value that is not a default, by flag
	inForce map[string]string // the values that the running agent uses, if a reload changed some
}

var RoleNames = []string{"worker", "master", "tracker"}

// Flags defines the flags.
func Flags(o *Options, f *cmdflag.Set) {
	o.Config = commandConfig()
	o.relay = "on"
	o.logLevel = "INFO"
	o.logFormat = "text"
	o.drainTimeout = 7 * time.Second
	o.flags = f

	f.Text(&o.Name, "name", "call this node `NAME` (default: the host's name)")
	f.Words(&o.roles, "role", "`ROLE,…`: give this node these roles, out of worker, master and tracker (default: worker,master)", RoleNames...)
	f.Text(&o.Cluster, "cluster", "use the cluster `NAME`; nodes of other clusters are ignored")
	f.Add(&o.data, "data", "`KEY=VALUE | JSON | @FILE`: set data about this node (repeatable)")
	f.Add(cmdflag.ResourcesValue{To: &o.Resources}, "resource", "`NAME=N`: offer this amount of a resource that tasks ask for with -need, such as matlab=5. The agent detects memory and GPUs itself; gpu=0 hides the GPUs (repeatable)")
	f.Int(&o.Slots, "slots", "run `N` tasks at once (default: the number of CPUs)")
	f.Bool(&o.Guest, "guest", "yield to the host's own user: tasks get the lowest priority, and no new ones start while the host is on battery or busy with other programs")
	f.List(&o.config, "config", "`FILE|DIR`: read the same options in JSON from this file or directory, see: scagent help config (repeatable; default: /etc/scagent/config.json for root, ~/.config/scagent/config.json for others, if it exists)")
	f.Text(&o.StateDir, "state-dir", "keep state in `DIR` (default: /var/lib/scagent/N for root, else below the home directory)")

	f.StartGroup("Network")
	f.Text(&o.Bind, "bind", "`ADDR[:PORT]`: listen at this address (default: [::]:44201, which is both address families, or a free port if that one is in use)")
	f.Text(&o.Advertise, "advertise", "`ADDR[:PORT]`: tell other nodes to reach this one at this address (default: the address of the default route's interface)")
	f.Text(&o.Iface, "iface", "use the network interface `NAME`")
	f.Words(&o.Join, "join", "join the pool at `ADDR`, and retry until it answers (repeatable)")
	f.Bool(&o.noMulticast, "no-multicast", "do not look for other nodes by multicast")
	f.Choice(&o.Profile, "profile", "`lan|wan|local`: use the timing for this kind of network")
	f.Choice(&o.relay, "relay", "`on|off`: forward traffic between members that cannot connect to each other")
	f.Duration(&o.Lease, "lease", "also start the tasks of a worker elsewhere after `DURATION` without a message from it; without this option, older tasks wait longer, up to 5m")

	f.StartGroup("Trust")
	f.Bool(&o.Insecure, "insecure", "without a secret, accept hosts outside the LAN too; each of them can then run tasks")
	f.Text(&o.SecretFile, "secret-file", "read the cluster's secret from `FILE`, see: scagent help secret (default: /etc/scagent/secret for root, ~/.config/scagent/secret for others, if it exists)")
	f.Text(&o.tlsCA, "tls-ca", "trust the certificate authorities in `FILE`, instead of the one derived from the secret (PEM)")
	f.Text(&o.tlsCert, "tls-cert", "read this node's certificate from `FILE` (PEM)")
	f.Text(&o.tlsKey, "tls-key", "read the key of that certificate from `FILE` (PEM)")
	f.Words(&o.allow, "allow", "`KIND,…`: run only tasks of these kinds, out of command (with -py and -node), file, git, js, function (default: the kinds of -policy, else all)", "command", "file", "git", "js", "function")
	f.Text(&o.runAs, "run-as", "run tasks as `USER` (default: the user of -policy; else nobody for root without a secret; else the agent's user)")
	f.Text(&o.policyFile, "policy", "read the limits for tasks on this node from `FILE`, see: scagent help policy")
	f.Text(&o.APIGroup, "api-group", "let the members of `GROUP` use the API's socket, and thus run tasks as this agent")
	f.Text(&o.HTTP, "http", "`127.0.0.1:PORT`: also serve the API and the web page at this address, for clients with its token, see: scagent help trust")

	f.StartGroup("Running")
	f.List(&o.TaskEnv, "task-env", "`NAME[=VALUE]`: set this variable for all tasks and setups on this host; NAME alone passes on the agent's value (repeatable)")
	f.List(&o.onEvent, "on-event", "`NAME=COMMAND`: run COMMAND in a shell on this host for each event that matches NAME, see: scagent help hooks (repeatable)")
	f.Duration(&o.HookTimeout, "hook-timeout", "stop the command of -on-event after `DURATION`")
	f.Choice(&o.logLevel, "log-level", "`TRACE|DEBUG|INFO|WARN|ERR`: log this level and the higher ones to standard error")
	f.Choice(&o.logFormat, "log-format", "`text|json|journald`: write the log in this format")
	f.Text(&o.Metrics, "metrics", "`ADDR:PORT`: serve the metrics of this node at this address, under /metrics, in the format of Prometheus")
	f.Duration(&o.drainTimeout, "drain-timeout", "when the agent stops, wait up to `DURATION` for running tasks")
	f.Duration(&o.IdleExit, "idle-exit", "leave the pool and exit after `DURATION` without work, unless results on this host are still needed")
	f.Duration(&o.Retain, "retain", "keep records of ended tasks on disk for `DURATION`")
	f.Int(&o.RetainTasks, "retain-tasks", "keep records of at most `N` ended tasks")
	f.Add((*cmdflag.SizeValue)(&o.RetainBytes), "retain-bytes", "keep at most `SIZE` of these records, with the files that the tasks made, such as 500MiB (default: a tenth of the free disk space, at most 10GiB)")
	f.Add((*cmdflag.SizeLimitValue)(&o.CacheBytes), "cache-size", "keep at most `SIZE` of unused inputs, results, setups, images and repositories (default: a quarter of the disk, at most half of its free space)")
	f.Text(&o.History, "history", "append the events of tasks to `FILE`, for checking; it grows without bound")
}

// Check validates the options that depend on each other, and copies them to o.Config.
func (o *Options) Check() error {
	for _, s := range o.onEvent {
		h, err := hook.Parse(s)
		if err != nil {
			return fmt.Errorf("-on-event is %q; %w", tasks.Shorten(s, 80), err)
		}
		o.Hooks = append(o.Hooks, h)
	}

	tls := o.flags.Given("tls-ca", "tls-cert", "tls-key")
	switch {
	case o.HookTimeout <= 0:
		return fmt.Errorf("-hook-timeout is %s; want above 0", o.HookTimeout)
	case o.Slots < 1:
		return fmt.Errorf("-slots is %d; want at least 1", o.Slots)
	case o.Cluster == "":
		return errors.New("-cluster is empty; want a name")
	case o.Insecure && o.SecretFile != "":
		return errors.New("-insecure and -secret-file exclude each other; leave one out")
	case len(tls) == 1 || len(tls) == 2:
		return errors.New("-tls-ca, -tls-cert and -tls-key belong together; give all three or none")
	}

	if len(o.roles) == 0 {
		o.roles = lists.Convert[string](o.Roles)
	}
	o.Roles = lists.Convert[membership.Role](o.roles)
	o.Data = o.data.Raw
	o.Multicast = !o.noMulticast
	o.NoRelay = o.relay == "off"
	o.KeepSettings = true
	o.TellsTrust = true
	return nil
}

// agentConfig returns the agent's configuration. It reads the policy and the certificates.
func agentConfig(o *Options, logger *log.Logger, getenv func(string) string) (cfg agent.Config, err error) {
	if o.policyFile != "" {
		if o.Policy, err = policy.Load(o.policyFile); err != nil {
			return cfg, fmt.Errorf("-policy: %w", err)
		}
	}

	if o.from["allow"] != "" && o.Policy.Kinds == nil {
		o.Policy.Kinds = []tasks.Kind{} // an empty list gets a warning
	}
	if len(o.allow) > 0 {
		o.Policy.Kinds = lists.Convert[tasks.Kind](o.allow)
	}
	o.Policy.RunAs = cmp.Or(o.runAs, o.Policy.RunAs)

	if o.tlsCA+o.tlsCert+o.tlsKey != "" {
		if o.PKI, err = secret.LoadPKI(o.tlsCA, o.tlsCert, o.tlsKey); err != nil {
			return cfg, err
		}
	}

	cfg = o.Config
	cfg.FixedLease = o.from["lease"] != ""
	cfg.Logger = logger
	cfg.SecretFile = secret.Find(o.SecretFile, getenv)
	if cfg.SecretFile == "" {
		cfg.NewSecretFile = secret.DefaultPath(getenv)
	}
	return cfg, nil
}

// warnings returns a line for each option whose effect may surprise. agentConfig must have read the policy.
func (o *Options) warnings() (lines []string) {
	for _, warning := range policy.Warnings(&o.Policy) {
		lines = append(lines, "policy: "+warning)
	}

	if source := o.from["lease"]; source != "" {
		lines = append(lines, fmt.Sprintf("the lease is set (%s), so even a task of hours starts again elsewhere when its worker is silent for %s; "+
			"remove the setting to let long tasks wait up to 5m", source, o.Lease))
	}
	return lines
}

// NamesConfig reports whether -config was given. Its files may set any other option.
func (o *Options) NamesConfig() bool { return len(o.config) > 0 }

// commandConfig returns the default configuration of an agent that is not embedded in a user's program.
func commandConfig() agent.Config {
	cfg := agent.DefaultConfig()
	cfg.Program = ""
	return cfg
}
