package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/shellwords"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// Command is "scagent install".
var Command = cmdutil.WithOptions(installFlags, runInstall)

// poolTimeout is how long install waits for this host's agent to report the pool's address.
const poolTimeout = 5 * time.Second

// installOptions are the arguments of install.
type installOptions struct {
	cmdutil.Common
	hosts      []string // without duplicates
	agent      []string // the agent options after "--"; nil if there was no "--"
	ssh        string
	binaries   []string
	prefix     string
	secretFile string
	noSecret   bool
	guest      bool
	parallel   int
	dryRun     bool
}

func installFlags(o *installOptions, f *cmdflag.Set) {
	o.parallel = 8
	o.ssh = "ssh"
	o.prefix = "/usr/local"
	f.Rest = &o.agent
	f.Finish = o.check
	f.Bool(&o.dryRun, "dry-run", "print the commands for each host, without connecting to it")
	f.Int(&o.parallel, "j", "install on `N` hosts at once")
	f.List(&o.binaries, "binary", "install the binary at `PATH` on the hosts that can run it; PATH can also be a release archive, or a directory of binaries and archives (repeatable)")
	f.Text(&o.prefix, "prefix", "install the binary in `DIR`/bin instead of /usr/local/bin, for hosts with a read-only /usr")
	f.Text(&o.secretFile, "secret-file", "install `FILE` as the secret (default: this host's secret, see: scagent help secret)")
	f.Bool(&o.noSecret, "no-secret", "do not install a secret; a host that already has one keeps it")
	f.Bool(&o.guest, "guest", "add -guest to the agents' options, so that tasks yield to the people using those hosts")
	f.Text(&o.ssh, "ssh", "connect with `COMMAND`, such as 'ssh -F FILE'")
	o.Common.Define(f)
}

func (o *installOptions) check(hosts []string) error {
	isOdd := func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) }
	for _, h := range hosts {
		if h == "" || strings.HasPrefix(h, "-") || strings.ContainsFunc(h, isOdd) {
			return fmt.Errorf("invalid host %q: expected an ssh destination, such as root@web1", tasks.Shorten(h, 80))
		}
		if !slices.Contains(o.hosts, h) {
			o.hosts = append(o.hosts, h)
		}
	}

	switch {
	case len(o.hosts) == 0:
		return errors.New("missing host: expected an ssh destination, such as root@web1")
	case o.parallel < 1:
		return fmt.Errorf("invalid -j %d: expected at least 1", o.parallel)
	case !path.IsAbs(o.prefix) || !plainWord.MatchString(o.prefix):
		return fmt.Errorf("invalid -prefix %q: expected an absolute path without special characters, such as /opt", o.prefix)
	case len(shellwords.Split(o.ssh)) == 0:
		return errors.New("-ssh is empty: expected a command, such as 'ssh -F FILE'")
	case o.noSecret && o.secretFile != "":
		return errors.New("-no-secret and -secret-file can't be used together")
	}

	if _, err := parseAgentOptions(o.agent); err != nil {
		return fmt.Errorf("in the agent options after --: %w", err)
	}
	return nil
}

// parseAgentOptions parses the options for the remote agents, and rejects any that would keep an
// agent from starting. It doesn't read the files that the options refer to, because those are on
// the remote hosts.
func parseAgentOptions(args []string) (*agentcmd.Options, error) {
	for _, a := range args {
		if strings.ContainsFunc(a, unicode.IsControl) {
			return nil, fmt.Errorf("%q contains a control character, which isn't allowed in a service file", tasks.Shorten(a, 80))
		}
	}

	o := &agentcmd.Options{}
	f := cmdflag.New(agentcmd.Flags, o)
	f.Finish = func(rest []string) error { return cmp.Or(cmdflag.NoOperands(rest), o.Check()) }
	f.Std.Lookup("data").Value = cmdflag.FuncValue(func(s string) error {
		if strings.HasPrefix(s, "@") {
			return nil
		}
		return (&agentcmd.DataValue{}).Set(s)
	})

	_, err := f.Parse(args)
	return o, err
}

// isGuest reports whether an agent with these options is a guest.
func isGuest(options []string) bool {
	o, err := parseAgentOptions(options)
	return err == nil && o.Guest
}

// runInstall installs and starts agents on other hosts, over ssh.
func runInstall(e *cmdutil.Env, o *installOptions, _ []string) (int, error) {
	ctx, stop := e.Interruptible(context.Background())
	defer stop()

	in, err := newInstaller(ctx, e, o)
	if err != nil {
		return 0, err
	}
	if o.dryRun {
		return cmdutil.ExitOK, e.Write(in.dryRun(o.hosts))
	}

	var mu sync.Mutex // guards up and standard output
	up := 0
	unwritten := cmdutil.InParallel(len(o.hosts), o.parallel, func(i int) error {
		r := in.install(ctx, o.hosts[i])
		mu.Lock()
		defer mu.Unlock()
		if r.Up {
			up++
		}
		if err := e.Print(o.JSON, r, r.String()); err != nil {
			return err
		}

		if settings := r.settings(); settings != "" {
			e.Status("%s: %s", r.Host, printable.Text(settings))
		}
		return nil
	})
	if len(unwritten) > 0 {
		return 0, unwritten[0]
	}

	e.Status("the agent is up on %d of %d %s", up, len(o.hosts), tasks.Plural(len(o.hosts), "host", "hosts"))
	if up < len(o.hosts) {
		return cmdutil.ExitFailed, nil
	}
	return cmdutil.ExitOK, nil
}

// newInstaller reads the files to install.
func newInstaller(ctx context.Context, e *cmdutil.Env, o *installOptions) (*installer, error) {
	in := &installer{ssh: shellwords.Split(o.ssh), prefix: path.Clean(o.prefix)}
	in.options = optionRules{given: o.agent, guest: o.guest}

	for _, path := range o.binaries {
		programs, err := readPrograms(path)
		if err != nil {
			return nil, fmt.Errorf("-binary: %w", err)
		}
		in.programs = append(in.programs, programs...)
	}

	own, err := ownProgram()
	if err != nil {
		return nil, err
	}
	in.programs = append(in.programs, own)

	if path := secret.SourceOf(o.secretFile, e.Getenv).Find(); path != "" && !o.noSecret {
		chain, err := secret.Load(path)
		if err != nil {
			return nil, err
		}
		in.secret = string(chain.Text())
		in.secretFile = path
	}

	if o.agent == nil {
		if in.options.pool, err = poolOptions(ctx, e, o, in.secret != ""); err != nil {
			return nil, err
		}
	}
	return in, nil
}

// poolOptions returns the options that let agents on other hosts join the pool of this host's
// agent. It returns nil if no agent is running.
func poolOptions(ctx context.Context, e *cmdutil.Env, o *installOptions, secured bool) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, poolTimeout)
	defer cancel()

	cl, err := e.Connect(&o.Common)
	if e.MayStart(&o.Common, err) {
		return nil, nil
	}

	var info api.Info
	if err == nil {
		defer cl.Close()
		info, err = cl.Info(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("can't get the pool's address from this host's agent: %w; hint: give a member's address by adding: -- -join ADDR", err)
	}
	return joinOptions(&info, secured), nil
}

// joinOptions returns the options that let agents on other hosts join the pool of the agent that
// info describes. It adds -join only for a pool with a secret. Without one, agents can only join on
// their own network, where they find the pool by multicast.
func joinOptions(info *api.Info, secured bool) []string {
	var options []string
	if info.Cluster != "" && info.Cluster != "default" {
		options = append(options, "-cluster", info.Cluster)
	}
	if secured && info.Posture == "secured" && !isLoopback(info.Addr) {
		options = append(options, "-join", info.Addr)
	}
	return options
}
