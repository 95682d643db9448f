package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"sync"
	"unicode"

	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// Command is "scagent install".
var Command = cmdutil.WithOptions(installFlags, runInstall)

// defaultPrefix is the default of -prefix.
const defaultPrefix = "/usr/local"

// installOptions are the arguments of install.
type installOptions struct {
	cmdutil.Common
	targets
	agent      []string // the agent options after "--"; nil if there was no "--"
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
	o.prefix = defaultPrefix
	f.Rest = &o.agent
	f.Finish = o.check
	f.Bool(&o.dryRun, "dry-run", "print the commands for each host, without connecting to it or changing anything")
	f.Int(&o.parallel, "j", "install on `N` hosts at once")
	f.List(&o.binaries, "binary", "install the binary at `PATH` on the hosts that can run it; PATH can also be a release archive, or a directory of binaries and archives (repeatable)")
	f.Text(&o.prefix, "prefix", "install the binary in `DIR`/bin instead of /usr/local/bin, for hosts with a read-only /usr")
	f.Text(&o.secretFile, "secret-file", "install `FILE` as the secret, even on hosts of another pool (default: this host's secret, see: scagent help secret)")
	f.Bool(&o.noSecret, "no-secret", "do not install a secret; a host that already has one keeps it")
	f.Bool(&o.guest, "guest", "add -guest to the agents' options, so that tasks yield to the people using those hosts")
	o.targets.define(f)
	o.Common.Define(f)
}

func (o *installOptions) check(hosts []string) error {
	if err := o.targets.check(hosts); err != nil {
		return err
	}

	switch {
	case o.parallel < 1:
		return fmt.Errorf("invalid -j %d: expected at least 1", o.parallel)
	case !path.IsAbs(o.prefix) || !plainWord.MatchString(o.prefix):
		return fmt.Errorf("invalid -prefix %q: expected an absolute path without special characters, such as /opt", o.prefix)
	case o.noSecret && o.secretFile != "":
		return errors.New("-no-secret and -secret-file can't be used together")
	}

	agent, err := parseAgentOptions(o.agent)
	switch {
	case err != nil:
		return fmt.Errorf("in the agent options after --: %w", err)
	case agent.HasCode():
		return errors.New("-code can't be an option of a service, because a code must never be stored" +
			"; hint: install without it, then run this on the host: scagent join -code CODE")
	case o.secretFile != "" && isOpen(o.agent):
		return errors.New("-secret-file can't be used with -open or -insecure")
	}
	return nil
}

// parseAgentOptions parses the options for the remote agents, and rejects any that would keep an
// agent from starting. It doesn't read the files that the options refer to, because those are on
// the remote hosts.
func parseAgentOptions(args []string) (*agentcmd.Options, error) {
	for _, a := range args {
		if strings.ContainsFunc(a, unicode.IsControl) {
			return nil, fmt.Errorf("%q contains a control character, which isn't allowed in a service file", phrase.Shorten(a, 80))
		}
	}

	o := &agentcmd.Options{}
	_, err := agentFlags(o).Parse(args)
	return o, err
}

// agentFlags returns the flags of an agent, which fill in o.
func agentFlags(o *agentcmd.Options) *cmdflag.Set {
	f := cmdflag.New(agentcmd.Flags, o)
	f.Finish = func(rest []string) error { return cmp.Or(cmdflag.NoOperands(rest), o.Check()) }
	f.Std.Lookup("data").Value = cmdflag.FuncValue(func(s string) error {
		if strings.HasPrefix(s, "@") {
			return nil
		}
		return (&agentcmd.DataValue{}).Set(s)
	})
	return f
}

// isGuest reports whether an agent with these options is a guest.
func isGuest(options []string) bool {
	o, err := parseAgentOptions(options)
	return err == nil && o.Guest
}

// runInstall installs and starts an agent on this machine, or on other hosts over ssh.
func runInstall(e *cmdutil.Env, o *installOptions, _ []string) (int, error) {
	return installWith(e, o, secret.SourceOf(o.secretFile, e.Getenv))
}

// installWith is runInstall for a user whose secret and agents are found through source.
func installWith(e *cmdutil.Env, o *installOptions, source *secret.Source) (int, error) {
	ctx, stop := e.Interruptible(context.Background())
	defer stop()

	sh, hosts, err := o.open(e)
	if err != nil {
		return 0, err
	}
	in, err := newInstaller(ctx, e, o, sh, source)
	if err != nil {
		return 0, err
	}

	switch {
	case o.dryRun && in.isLocal():
		script, err := in.localDryRun(ctx)
		if err != nil {
			return 0, err
		}
		return cmdutil.ExitOK, e.Write(script)
	case o.dryRun:
		return cmdutil.ExitOK, e.Write(in.dryRun(hosts))
	}

	var mu sync.Mutex // guards up and standard output
	up := 0
	unwritten := cmdutil.InParallel(len(hosts), o.parallel, func(i int) error {
		r := in.install(ctx, hosts[i])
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

	if !in.isLocal() {
		e.Status("the agent is up on %d of %d %s", up, len(hosts), phrase.Plural(len(hosts), "host", "hosts"))
	}
	if up < len(hosts) {
		return cmdutil.ExitFailed, nil
	}
	return cmdutil.ExitOK, nil
}

// newInstaller reads the files to install.
func newInstaller(ctx context.Context, e *cmdutil.Env, o *installOptions, sh *shell, source *secret.Source) (*installer, error) {
	in := &installer{shell: sh, prefix: path.Clean(o.prefix)}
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

	if source.Open, err = secret.OpennessOfVariable(e.Getenv); err != nil {
		return nil, err
	}
	if o.secretFile != "" {
		source.Open = secret.Closed
	}

	if in.isLocal() {
		return in, in.chooseLocalPool(e, o, source)
	}
	return in, in.choosePool(ctx, e, o, source)
}
