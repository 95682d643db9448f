package agentcmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// CheckPrivate returns an error if -local (o.Private) is combined with a flag that selects an agent
// or a pool.
func (o *LocalOptions) CheckPrivate(f *cmdflag.Set) error {
	given := append(f.Given("addr"), f.Given(localFlags...)...)
	if o.Private && len(given) > 0 {
		return fmt.Errorf("%s can't be used with -local, which doesn't connect to a pool", given[0])
	}
	return nil
}

// startPrivate starts an agent in this process that runs its own tasks. It listens only on the loopback interface, and a
// new secret keeps out the other users of this host. The caller must call leave.
func startPrivate(ctx context.Context, e *cmdutil.Env, o *LocalOptions) (c *client.Client, leave func(), err error) {
	dir, err := os.MkdirTemp("", "scagent-private-")
	if err != nil {
		return nil, nil, err
	}

	a, err := newPrivateAgent(e, o, filepath.Join(dir, "secret"))
	if err == nil {
		err = a.Start(ctx)
	}
	if err != nil {
		os.RemoveAll(dir)
		return nil, nil, fmt.Errorf("can't start a private agent: %w", err)
	}

	c = client.ForHandler(a.APIHandler())
	return c, func() {
		c.Close()
		a.Close()
		os.RemoveAll(dir)
	}, nil
}

// newPrivateAgent writes a new secret, and returns an agent that uses it.
func newPrivateAgent(e *cmdutil.Env, o *LocalOptions, secretFile string) (*agent.Agent, error) {
	chain := secret.Chain{{Secret: secret.New()}}
	if err := chain.Save(secretFile); err != nil {
		return nil, err
	}

	cfg := commandConfig()
	cfg.Temporary = true
	cfg.Multicast = false
	cfg.Bind = "127.0.0.1:0"
	cfg.SecretFile = secretFile
	cfg.Slots = cmp.Or(o.PrivateSlots, cfg.Slots)
	cfg.Logger = localLogger(e)
	return agent.New(cfg)
}
