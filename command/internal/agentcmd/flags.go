package agentcmd

import (
	"cmp"
	"errors"
	"fmt"
	"log"
	"strings"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/hook"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/policy"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Options are an agent's options, from flags, environment variables and files. Most are stored
// directly in the embedded agent.Config. The other fields are for options that Config lacks or
// stores in a different form.
type Options struct {
	agent.Config // completed by Check and agentConfig

	roles               []string
	code                string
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

// Flags sets o to its defaults, and defines the flags of "scagent agent" in f.
func Flags(o *Options, f *cmdflag.Set) {
	o.Config = commandConfig()
	o.relay = "on"
	o.logLevel = "INFO"
	o.logFormat = "text"
	o.drainTimeout = 7 * time.Second
	o.flags = f

	f.Text(&o.Name, "name", "use `NAME` as this agent's name in the pool (default: the host name)")
	f.Words(&o.roles, "role", "`ROLE,…`: give this agent these roles; the choices are worker, master and tracker (default: worker,master)", RoleNames...)
	f.Text(&o.Cluster, "cluster", "use the cluster `NAME`, and ignore agents in other clusters")
	f.Add(&o.data, "data", "`KEY=VALUE | JSON | @FILE`: set this host's data, the labels that -where can select by (repeatable)")
	f.Add(cmdflag.ResourcesValue{To: &o.Resources}, "resource", "`NAME=N`: offer N units of a resource that tasks can request with -need, such as matlab=5. Memory and GPUs are detected automatically; gpu=0 hides the GPUs, and gpu=4 lets four tasks share one card (repeatable)")
	f.Int(&o.Slots, "slots", "run up to `N` tasks at once (default: the number of CPUs)")
	f.Bool(&o.Guest, "guest", "yield to the person using this host: tasks run at the lowest priority, and no new ones start while the host is on battery or busy with other programs")
	f.List(&o.config, "config", "`FILE|DIR`: read options from this JSON file, or from the JSON files in this directory, see: scagent help config (repeatable; default: /etc/scagent/config.json for root and ~/.config/scagent/config.json for other users, if the file exists)")
	f.Text(&o.StateDir, "state-dir", "store the agent's state in `DIR` (default: /var/lib/scagent/N for root, and a directory under the home directory for other users)")

	f.StartGroup("Network")
	f.Text(&o.Bind, "bind", "`ADDR[:PORT]`: listen on this address (default: [::]:44201 for both IPv4 and IPv6, or a free port if 44201 is in use)")
	f.Text(&o.Advertise, "advertise", "`ADDR[:PORT]`: tell other hosts to connect to this address (default: the address of the interface with the default route)")
	f.Text(&o.Iface, "iface", "use the network interface `NAME`")
	f.Words(&o.Join, "join", "join the pool at `ADDR`, retrying until it answers (repeatable)")
	f.Bool(&o.noMulticast, "no-multicast", "do not use multicast to find other hosts")
	f.Choice(&o.Profile, "profile", "`lan|wan|local`: use timing that suits this kind of network")
	f.Choice(&o.relay, "relay", "`on|off`: forward traffic between members that cannot connect to each other")
	f.Duration(&o.Lease, "lease", "if a worker is silent for `DURATION`, start a second attempt of its tasks elsewhere. Without this option, the wait is 3s for a new task and grows as the task runs, up to 5m")

	f.StartGroup("Trust")
	f.Add(cmdflag.FuncValue(func(s string) error { o.code = s; return nil }), "code", "join the pool of the host whose scagent invite has printed `CODE`; ignored if this host already shares a secret")
	f.Bool(&o.Open, "open", "use no secret, so that every host on the LAN can join and run tasks here")
	f.Bool(&o.Insecure, "insecure", "like -open, but accept hosts outside the LAN too")
	f.Text(&o.SecretFile, "secret-file", "read the pool's secret from `FILE`, see: scagent help secret (default: /etc/scagent/secret for root and ~/.config/scagent/secret for other users, created if it is missing)")
	f.Text(&o.tlsCA, "tls-ca", "trust the certificate authorities in `FILE` (PEM) instead of the one derived from the secret")
	f.Text(&o.tlsCert, "tls-cert", "read this agent's certificate from `FILE` (PEM)")
	f.Text(&o.tlsKey, "tls-key", "read the private key for -tls-cert from `FILE` (PEM)")
	f.Words(&o.allow, "allow", "`KIND,…`: run only these kinds of task; the choices are command (which includes -py and -node), file, git, js and function (default: the kinds that the -policy file allows, otherwise all)", "command", "file", "git", "js", "function")
	f.Text(&o.runAs, "run-as", "run tasks as `USER` (default: the user named in the -policy file; otherwise the agent's user, or \"nobody\" if the agent runs as root and you have not chosen its secret yourself)")
	f.Text(&o.policyFile, "policy", "restrict the tasks on this host with the policy in `FILE`, see: scagent help policy")
	f.Text(&o.APIGroup, "api-group", "let the users in `GROUP` use the API socket, which lets them run tasks as this agent")
	f.Text(&o.HTTP, "http", "`127.0.0.1:PORT`: also serve the API and the web page at this address, to clients that have the API token, see: scagent help trust")

	f.StartGroup("Running")
	f.List(&o.TaskEnv, "task-env", "`NAME[=VALUE]`: set this environment variable for all tasks and setups on this host; NAME alone passes on the agent's own value (repeatable)")
	f.List(&o.onEvent, "on-event", "`NAME=COMMAND`: run COMMAND in a shell on this host for each event that matches NAME, see: scagent help hooks (repeatable)")
	f.Duration(&o.HookTimeout, "hook-timeout", "stop an -on-event command after `DURATION`")
	f.Choice(&o.logLevel, "log-level", "`TRACE|DEBUG|INFO|WARN|ERR`: log messages of this level and above to standard error. On a terminal, the agent prints sentences instead of a log, unless this or -log-format is set")
	f.Choice(&o.logFormat, "log-format", "`text|json|journald`: write the log in this format")
	f.Text(&o.Metrics, "metrics", "`ADDR:PORT`: serve this agent's Prometheus metrics at this address, under /metrics")
	f.Duration(&o.drainTimeout, "drain-timeout", "when the agent stops, wait up to `DURATION` for running tasks to finish")
	f.Duration(&o.IdleExit, "idle-exit", "leave the pool and exit after being idle for `DURATION`, unless results stored on this host are still needed")
	f.Duration(&o.Retain, "retain", "keep the records of finished tasks on disk for `DURATION`")
	f.Int(&o.RetainTasks, "retain-tasks", "keep the records of at most `N` finished tasks")
	f.Add((*cmdflag.SizeValue)(&o.RetainBytes), "retain-bytes", "keep at most `SIZE`, such as 500MiB, of task records and the files that those tasks created (default: a tenth of the free disk space, up to 10GiB)")
	f.Add((*cmdflag.SizeLimitValue)(&o.CacheBytes), "cache-size", "cache at most `SIZE` of inputs, results, setups, images and repositories that are not in use (default: a quarter of the disk, but no more than half of its free space)")
	f.Text(&o.History, "history", "append every task event to `FILE`, for use in tests; the file grows without limit")
}

// Check validates the options that depend on each other, and copies them to o.Config.
func (o *Options) Check() error {
	for _, s := range o.onEvent {
		h, err := hook.Parse(s)
		if err != nil {
			return fmt.Errorf("invalid -on-event %q: %w", phrase.Shorten(s, 80), err)
		}
		o.Hooks = append(o.Hooks, h)
	}

	tls := o.flags.Given("tls-ca", "tls-cert", "tls-key")
	switch {
	case o.HookTimeout <= 0:
		return fmt.Errorf("invalid -hook-timeout %s: expected more than 0", o.HookTimeout)
	case o.Slots < 1:
		return fmt.Errorf("invalid -slots %d: expected at least 1", o.Slots)
	case o.Cluster == "":
		return errors.New("-cluster is empty: expected a name")
	case o.Insecure && o.SecretFile != "":
		return errors.New("-insecure and -secret-file can't be used together")
	case o.code != "" && o.insistsOnOpen():
		return errors.New("-code can't be used with -open or -insecure, because it brings a secret")
	case len(tls) == 1 || len(tls) == 2:
		return errors.New("-tls-ca, -tls-cert and -tls-key must be used together")
	}

	if strings.HasPrefix(o.from["join"], "flag") { // a stored address has worked before
		if err := invite.CheckNotCodes(o.Join); err != nil {
			return fmt.Errorf("-join: %w", err)
		}
	}
	if o.code != "" {
		typed, err := invite.ParseTyped(o.code)
		if err != nil {
			return fmt.Errorf("-code: %w", err)
		}
		if typed.Long == nil && strings.HasPrefix(o.from["code"], "file ") {
			return errors.New("-code: a short code can't be stored, because anyone who reads it later could impersonate the inviting host" +
				"; hint: use it once with: scagent join -code CODE")
		}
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

// agentConfig returns the agent's configuration, except for the choice of its secret. It reads the policy and the certificates.
func agentConfig(o *Options, logger *log.Logger) (cfg agent.Config, err error) {
	if o.policyFile != "" {
		if o.Policy, err = policy.Load(o.policyFile); err != nil {
			return cfg, fmt.Errorf("-policy: %w", err)
		}
	}

	if o.from["allow"] != "" && o.Policy.Kinds == nil {
		o.Policy.Kinds = []tasks.Kind{} // -allow may be an empty list, which gets a warning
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
	return cfg, nil
}

// warnings returns a message for each option whose effect may surprise the user. Call agentConfig
// first, because it loads the policy.
func (o *Options) warnings() (lines []string) {
	for _, warning := range policy.Warnings(&o.Policy) {
		lines = append(lines, "policy: "+warning)
	}

	if source := o.from["lease"]; source != "" {
		lines = append(lines, fmt.Sprintf("the lease is fixed (%s), so even long tasks restart elsewhere if their worker is silent for %s"+
			"; hint: remove the setting to let long tasks wait up to 5m", source, o.Lease))
	}
	return lines
}

// NamesConfig reports whether -config was given, in which case any other option may be set in a
// file.
func (o *Options) NamesConfig() bool { return len(o.config) > 0 }

// HasCode reports whether -code was given.
func (o *Options) HasCode() bool { return o.code != "" }

// commandConfig returns the default configuration of an agent that is not embedded in a user's program.
func commandConfig() agent.Config {
	cfg := agent.DefaultConfig()
	cfg.Program = ""
	return cfg
}
