package agentcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/logutils"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

const (
	// SettleTime is how long the member list must stay unchanged before we assume that it is
	// complete.
	SettleTime = 150 * time.Millisecond
	// memberPoll is how often awaitMembers reads the member list.
	memberPoll = 10 * time.Millisecond
	// leaveTimeout is how long an agent may take to tell the pool that it is leaving.
	leaveTimeout = 2 * time.Second
	// reasonTimeout is how long a command spends finding out why no member answered.
	reasonTimeout = time.Second
)

// Version returns the version of this binary. It is here for commands that aren't allowed to import
// package agent.
func Version() string { return agent.Version() }

// LocalStart configures the temporary agent that a command starts in its own process.
type LocalStart struct {
	LocalOptions
	Wait        time.Duration // how long to wait for other members
	Settle      time.Duration // how long the member list must then stay unchanged
	AwaitOthers bool          // wait even without -join, but carry on if nobody answers
	Refuse      error         // if not nil, ConnectOrStart returns this error instead of calling StartLocal

	// SpareSecret is where to create a secret for this agent alone, if the user has none yet. Default:
	// the user's default secret is created.
	SpareSecret string
	// Invites says that other hosts will connect to the agent, so it takes the default port if that is free.
	Invites bool
}

// SecretFile returns the path of the secret file that a temporary agent would use, or "" if there
// is none yet.
func (o *LocalOptions) SecretFile(e *cmdutil.Env) string {
	return secret.SourceOf(o.secretFile, e.Getenv).Find()
}

// useSecret gives cfg the secret of a temporary agent.
func (o *LocalStart) useSecret(e *cmdutil.Env, cfg *agent.Config) (err error) {
	s := secret.SourceOf(o.secretFile, e.Getenv)
	switch {
	case o.open || o.insecure:
		s.Open = secret.InsistOnOpen
	case !o.Invites && !o.isOpenGiven:
		if s.Open, err = secret.OpennessOfVariable(e.Getenv); err != nil {
			return err
		}
	}

	if o.SpareSecret != "" {
		if file, isOpen, err := s.Choose(); err == nil && file == "" && !isOpen {
			s.NewFile = o.SpareSecret
		}
	}

	if o.Invites { // a secret in the agent's own directory would be gone with it
		cfg.SecretFile, err = s.Ensure()
		return err
	}
	return useSecret(cfg, s)
}

// StartLocal starts a temporary agent in this process, and returns a client for it. The agent
// submits tasks but runs none, has no API socket, and leaves nothing on disk. The caller must call
// leave.
//
// With -join, Settle or AwaitOthers, StartLocal waits for other members before it returns.
// Otherwise it returns at once, and a job then waits for the workers that it needs.
func StartLocal(ctx context.Context, e *cmdutil.Env, o *LocalStart) (c *client.Client, leave func(), err error) {
	if o.NoMulticast && len(o.Join) == 0 {
		return nil, nil, errors.New("-no-multicast needs -join to find the pool; hint: add -join ADDR with the address of any member")
	}

	cfg := commandConfig()
	cfg.Roles = []membership.Role{membership.RoleMaster}
	cfg.Temporary = true
	cfg.Multicast = !o.NoMulticast
	cfg.Join = o.Join
	cfg.Insecure = o.insecure
	cfg.Bind = anyPort(o.Bind)
	cfg.Advertise = o.advertise
	cfg.Iface = o.iface
	cfg.Cluster = cmp.Or(o.Cluster, cfg.Cluster)
	cfg.Logger = localLogger(e)
	if o.Invites {
		cfg.Bind = o.Bind
	}
	if err := o.useSecret(e, &cfg); err != nil {
		return nil, nil, err
	}

	a, err := agent.New(cfg)
	if err != nil {
		return nil, nil, err
	}
	if err := a.Start(ctx); err != nil {
		return nil, nil, fmt.Errorf("no agent is running on this host, and a temporary one failed to start: %w", withSecretRemedy(err, cfg.SecretFile))
	}

	c = client.ForHandler(a.APIHandler())
	leave = func() {
		ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
		defer cancel()
		a.Leave(ctx) // members that miss the message notice by themselves
		c.Close()
		if err := a.Close(); err != nil {
			logs.From(cfg.Logger).Warn("command: the temporary agent did not shut down cleanly", "err", err)
		}
	}

	if len(o.Join) > 0 || o.Settle > 0 || o.AwaitOthers {
		if err := o.awaitMembers(ctx, a); err != nil {
			leave()
			return nil, nil, err
		}
	}
	return c, leave, nil
}

// localLogger returns the logger for a command's temporary agent. It prints only errors, unless
// SCAGENT_LOG_LEVEL sets another level.
func localLogger(e *cmdutil.Env) *log.Logger {
	level := strings.ToUpper(e.Getenv("SCAGENT_LOG_LEVEL"))
	if !slices.Contains(logLevels, logutils.LogLevel(level)) {
		level = "ERR"
	}

	logger, _ := NewLogger(e.Stderr, level)
	return logger
}

// anyPort adds port 0, which means any free port, to a bind address that has no port. This leaves
// the default port free for a regular agent that may be started in the meantime.
func anyPort(bind string) string {
	if _, _, err := net.SplitHostPort(bind); err == nil {
		return bind
	}
	return net.JoinHostPort(strings.Trim(bind, "[]"), "0")
}

// ConnectOrStart returns a client for this host's agent, or starts a temporary agent if none is
// running. If one is running, it is an error to have given any of localFlags. With l.Private, it
// starts a private agent in either case. The caller must call leave.
func ConnectOrStart(ctx context.Context, e *cmdutil.Env, o *cmdutil.Common, l *LocalStart) (c *client.Client, leave func(), err error) {
	if l.Private {
		return startPrivate(ctx, e, &l.LocalOptions)
	}

	c, err = e.Connect(o)
	switch {
	case err == nil:
		given := o.Flags.Given(localFlags...)
		if len(given) == 0 {
			return c, c.Close, nil
		}

		c.Close()
		return nil, nil, fmt.Errorf("can't use %s, because an agent is already running at %s; hint: remove the %s, or stop the agent",
			strings.Join(given, ", "), c.Addr(), phrase.Plural(len(given), "flag", "flags"))
	case !e.MayStart(o, err):
		return nil, nil, err
	case l.Refuse != nil:
		return nil, nil, l.Refuse
	}

	l.isOpenGiven = len(o.Flags.Given("open")) > 0
	return StartLocal(ctx, e, l)
}

// awaitMembers waits until there is another member and the number of members has been stable for
// o.Settle, or until o.Wait has passed. Finding no member is an error only with -join.
func (o *LocalStart) awaitMembers(ctx context.Context, a *agent.Agent) error {
	timeout := time.After(o.Wait)
	tick := time.Tick(memberPoll)
	count, since := 0, time.Now()

	for {
		select {
		case <-tick:
		case <-timeout:
			if count == 0 && len(o.Join) > 0 {
				return o.unanswered(ctx, a)
			}
			return nil // without members, submit reports what is missing
		case <-ctx.Done():
			return context.Cause(ctx)
		}

		if n := countOthers(a.APIMembers()); n != count {
			count, since = n, time.Now()
		}
		if count > 0 && time.Since(since) >= o.Settle {
			return nil
		}
	}
}

// unanswered returns the error for a -join address that did not answer. It tries to join once more,
// to find out why.
func (o *LocalStart) unanswered(ctx context.Context, a *agent.Agent) error {
	text := fmt.Sprintf("no agent is running on this host, and joining %s failed after %s", strings.Join(o.Join, ", "), render.Duration(o.Wait))

	ctx, cancel := context.WithTimeout(ctx, reasonTimeout)
	defer cancel()
	if _, err := a.Join(ctx, o.Join...); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%s: %s", text, strings.ReplaceAll(err.Error(), "\n", "; note: "))
	}
	return errors.New(text + ": no response; hint: check that an agent is running there, and that its TCP and UDP port (44201 by default) is open")
}

// LocalOptions are the options for the temporary agent that a command starts when none is running.
type LocalOptions struct {
	Join        []string
	Cluster     string
	secretFile  string
	open        bool
	isOpenGiven bool // even -open=false overrides the variable
	insecure    bool
	Bind        string
	advertise   string
	iface       string
	NoMulticast bool

	// Private starts an agent that joins no pool and runs its own tasks, even if another agent is
	// running on this host. Define adds no flag for it.
	Private      bool
	PrivateSlots int // 0 means the agent's default
}

// localFlags are the flags that configure a temporary agent, and so apply only if no agent is
// running.
var localFlags = []string{"join", "cluster", "secret-file", "open", "insecure", "bind", "advertise", "iface", "no-multicast", "wait"}

// Define adds the flags that set o.
func (o *LocalOptions) Define(f *cmdflag.Set) {
	f.StartGroup("Only where no agent runs")
	f.Words(&o.Join, "join", "join the pool at `ADDR` (repeatable)")
	f.Text(&o.Cluster, "cluster", "use the cluster `NAME` (default: default)")
	f.Text(&o.secretFile, "secret-file", "read the pool's secret from `FILE`")
	f.Bool(&o.open, "open", "use no secret, to join a pool of agents that run with -open (default: $SCAGENT_OPEN)")
	f.Bool(&o.insecure, "insecure", "like -open, but accept hosts outside the LAN too")
	f.Text(&o.Bind, "bind", "`ADDR[:PORT]`: listen on this address")
	f.Text(&o.advertise, "advertise", "`ADDR[:PORT]`: tell other hosts to connect to this address")
	f.Text(&o.iface, "iface", "use the network interface `NAME`")
	f.Bool(&o.NoMulticast, "no-multicast", "do not use multicast to find other hosts")
}
