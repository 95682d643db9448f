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
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/logs"
)

const (
	// SettleTime is how long the list of members must be unchanged to count as complete.
	SettleTime = 150 * time.Millisecond
	// memberPoll is the interval at which the list is read.
	memberPoll = 10 * time.Millisecond
	// leaveTimeout bounds the message with which the agent leaves the pool.
	leaveTimeout = 2 * time.Second
	// reasonTimeout bounds the search for the reason why no member answered.
	reasonTimeout = time.Second
)

// Version returns the version of this program, for commands that may not import package agent.
func Version() string { return agent.Version() }

// LocalStart configures the agent that a command starts for itself.
type LocalStart struct {
	LocalOptions
	Wait        time.Duration // bounds the wait for the first other member
	Settle      time.Duration // then the list of members must be unchanged for this long
	AwaitOthers bool          // wait for other members even without -join, and continue without them
	Refuse      error         // not nil: start no agent, and return this error
}

// SecretFile returns the file of the secret that such an agent would use, or "".
func (o *LocalOptions) SecretFile(e *cmdutil.Env) string { return secret.Find(o.secretFile, e.Getenv) }

// StartLocal starts an agent in this process that submits tasks and runs none. It has no socket and leaves
// nothing on disk. With -join, Settle or AwaitOthers, StartLocal waits for other members before it returns. Otherwise
// the submission waits for the workers that it needs. The caller must call leave.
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
	cfg.SecretFile = o.SecretFile(e)
	cfg.Bind = anyPort(o.Bind)
	cfg.Advertise = o.advertise
	cfg.Iface = o.iface
	cfg.Cluster = cmp.Or(o.Cluster, cfg.Cluster)
	cfg.Logger = localLogger(e)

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

// localLogger returns the logger for the agent of a command. By default it prints only errors.
func localLogger(e *cmdutil.Env) *log.Logger {
	level := strings.ToUpper(e.Getenv("SCAGENT_LOG_LEVEL"))
	if !slices.Contains(logLevels, logutils.LogLevel(level)) {
		level = "ERR"
	}

	logger, _ := NewLogger(e.Stderr, level)
	return logger
}

// anyPort returns bind with a free port if it names none. The usual port stays free for an agent
// that may be started meanwhile.
func anyPort(bind string) string {
	if _, _, err := net.SplitHostPort(bind); err == nil {
		return bind
	}
	return net.JoinHostPort(strings.Trim(bind, "[]"), "0")
}

// ConnectOrStart returns a client of this host's agent, or starts an agent if none runs. If an agent runs, a flag
// of localFlags is an error. The caller must call leave.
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
			strings.Join(given, ", "), c.Addr(), tasks.Plural(len(given), "flag", "flags"))
	case !e.MayStart(o, err):
		return nil, nil, err
	case l.Refuse != nil:
		return nil, nil, l.Refuse
	}
	return StartLocal(ctx, e, l)
}

// awaitMembers waits for the first other member, and then until their number settles.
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

// unanswered returns the error for -join without an answer, with the reason if there is one.
func (o *LocalStart) unanswered(ctx context.Context, a *agent.Agent) error {
	text := fmt.Sprintf("no agent is running on this host, and joining %s failed after %s", strings.Join(o.Join, ", "), render.Duration(o.Wait))

	ctx, cancel := context.WithTimeout(ctx, reasonTimeout)
	defer cancel()
	if _, err := a.Join(ctx, o.Join...); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%s: %s", text, strings.ReplaceAll(err.Error(), "\n", "; note: "))
	}
	return errors.New(text + ": no response; hint: check that an agent is running there, and that its TCP and UDP port (44201 by default) is open")
}

// LocalOptions configure the agent that a command starts where none runs.
type LocalOptions struct {
	Join        []string
	Cluster     string
	secretFile  string
	insecure    bool
	Bind        string
	advertise   string
	iface       string
	NoMulticast bool

	// Private starts an agent without a pool, even if another one runs here. Define has no flag for it.
	Private      bool
	PrivateSlots int // 0: the default of an agent
}

// localFlags are the flags that apply only where no agent runs.
var localFlags = []string{"join", "cluster", "secret-file", "insecure", "bind", "advertise", "iface", "no-multicast", "wait"}

// Define adds the flags that set o.
func (o *LocalOptions) Define(f *cmdflag.Set) {
	f.StartGroup("Only where no agent runs")
	f.Words(&o.Join, "join", "join the pool at `ADDR` (repeatable)")
	f.Text(&o.Cluster, "cluster", "use the cluster `NAME` (default: default)")
	f.Text(&o.secretFile, "secret-file", "read the pool's secret from `FILE`")
	f.Bool(&o.insecure, "insecure", "if the pool has no secret, accept hosts outside the LAN too; any of them can then run tasks")
	f.Text(&o.Bind, "bind", "`ADDR[:PORT]`: listen on this address")
	f.Text(&o.advertise, "advertise", "`ADDR[:PORT]`: tell other hosts to connect to this address")
	f.Text(&o.iface, "iface", "use the network interface `NAME`")
	f.Bool(&o.NoMulticast, "no-multicast", "do not use multicast to find other hosts")
}
