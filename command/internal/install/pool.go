package install

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
)

// poolTimeout is how long install waits for this host's agent to report the pool's address.
const poolTimeout = 5 * time.Second

// privateSince is the first release whose agents have a secret unless they are told otherwise.
const privateSince = 12

// choosePool sets the secret and the options with which other hosts join this host's pool.
func (in *installer) choosePool(ctx context.Context, e *cmdutil.Env, o *installOptions, source *secret.Source) error {
	info, err := agentInfo(ctx, e, o)
	if err != nil && o.agent == nil {
		return fmt.Errorf("can't get the pool's address from this host's agent: %w; hint: give a member's address by adding: -- -join ADDR", err)
	}

	// An older agent is open without having been asked to be, and closes when it is upgraded.
	isClosing := info.Posture == "open" && info.Release < privateSince
	isOpenByChoice := info.Posture == "insecure" || info.Posture == "open" && !isClosing
	if isOpenByChoice && o.secretFile == "" {
		source.Open = secret.PreferOpen
	}
	if in.options.open, err = prefersOpen(source); err != nil {
		return err
	}

	if !o.noSecret && !in.options.open && !isOpen(o.agent) {
		if err := checkAgentSecret(e, o, source, &info); err != nil {
			return err
		}
		if in.secret, err = findSecret(o, source); err != nil {
			return err
		}
	}

	willShare := in.secret != nil && isClosing && !in.secret.isForced
	if willShare {
		e.Warn("this host's agent has no secret yet, so it can't reach the installed hosts" +
			"; hint: restart it with this binary, or if it is a service, upgrade it with: scagent install")
	}
	in.options.pool = joinOptions(&info, willShare || in.secret != nil && info.Posture == "secured")
	return nil
}

// agentInfo describes this host's agent. It returns the zero value if no agent is running.
func agentInfo(ctx context.Context, e *cmdutil.Env, o *installOptions) (api.Info, error) {
	ctx, cancel := context.WithTimeout(ctx, poolTimeout)
	defer cancel()

	cl, err := e.Connect(&o.Common)
	if e.MayStart(&o.Common, err) {
		return api.Info{}, nil
	}
	if err != nil {
		return api.Info{}, err
	}
	defer cl.Close()

	return cl.Info(ctx)
}

// prefersOpen reports whether an agent with this source would run without a secret.
func prefersOpen(source *secret.Source) (bool, error) {
	if source.Open == secret.Closed {
		return false, nil
	}
	_, isOpen, err := source.Choose()
	return isOpen, err
}

// checkAgentSecret returns an error if this host's agent has a secret other than the default one,
// and the default one belongs to no pool. The hosts would then form a pool without that agent.
func checkAgentSecret(e *cmdutil.Env, o *installOptions, source *secret.Source, info *api.Info) error {
	if info.Posture != "secured" || source.Named() != "" {
		return nil
	}

	used := ""
	if a, err := source.Env.Find(); err == nil && !e.HasChosenAgent(&o.Common) {
		used = a.SecretFile
	}

	file := source.Find()
	usesAnother := file == "" || used != "" && !source.IsDefault(used) && secret.IsReplaceable(file)
	if !usesAnother {
		return nil
	}
	return fmt.Errorf("this host's agent doesn't use your default secret; hint: to add the hosts to its pool, add -secret-file %s",
		tasks.QuoteWord(cmp.Or(used, "FILE")))
}

// findSecret returns this host's secret. Except in a dry run, it creates a missing default secret.
func findSecret(o *installOptions, source *secret.Source) (*poolSecret, error) {
	file, _, err := source.Choose()
	if err != nil {
		return nil, err
	}
	if file == "" && o.dryRun {
		return &poolSecret{file: "a new file on this host", isUnasked: true}, nil
	}

	if file, err = source.Ensure(); err != nil {
		return nil, err
	}
	return loadSecret(file, o.secretFile != "")
}

// joinOptions returns the options that let agents on other hosts join the pool of the agent that
// info describes. It adds -join only if they share a secret with it. Without one, agents can only
// join on their own network, where they find the pool by multicast.
func joinOptions(info *api.Info, sharesSecret bool) []string {
	var options []string
	if info.Cluster != "" && info.Cluster != "default" {
		options = append(options, "-cluster", info.Cluster)
	}
	if sharesSecret && !isLoopback(info.Addr) {
		options = append(options, "-join", info.Addr)
	}
	return options
}

// isLoopback reports whether addr, in the form ip:port, is useless to other hosts, because it is a
// loopback address, unspecified or invalid.
func isLoopback(addr string) bool {
	a, err := netip.ParseAddrPort(addr)
	return err != nil || a.Addr().IsLoopback() || a.Addr().IsUnspecified()
}
