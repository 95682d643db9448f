package demo

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
)

// pool is a tracker, three workers and a master that run inside this process and talk over real
// sockets on 127.0.0.1. It has a random cluster name and no multicast, so it never joins a real pool.
type pool struct {
	dir     string // contains the master's state and the socket of its API
	cluster string
	logger  *log.Logger

	agents []*agent.Agent // the tracker, the workers and the master, in that order

	// The URL and the token of the master's API. They are set only if it can't use a socket.
	http, tokenFile string
}

// secretFile returns the path of the pool's own secret, which keeps the host's other users out.
func (p *pool) secretFile() string { return filepath.Join(p.dir, "secret") }

// close stops all agents.
func (p *pool) close() {
	for _, a := range slices.Backward(p.agents) {
		a.Close()
	}
}

// countWords is the Go function that the workers offer.
var countWords = tasks.NewFunc("demo.words", func(_ context.Context, text string) (int, error) {
	if text == "" {
		return 0, errors.New("there is no text")
	}
	return len(strings.Fields(text)), nil
})

// start starts an agent that joins the others.
func (p *pool) start(ctx context.Context, name string, role membership.Role, data string) (*agent.Agent, error) {
	cfg := agent.DefaultConfig()
	cfg.Program = ""
	cfg.Name = name
	cfg.Roles = []membership.Role{role}
	cfg.Data = json.RawMessage(data)
	cfg.Cluster = p.cluster
	cfg.Logger = p.logger
	cfg.Temporary = true
	cfg.Multicast = false
	cfg.Bind = "127.0.0.1:0"
	cfg.Slots = 2
	cfg.TellsTrust = true
	cfg.SecretFile = p.secretFile()
	if role == membership.RoleMaster {
		cfg.StateDir = filepath.Join(p.dir, "master") // detached lists and retries need a journal
	}
	if role == membership.RoleMaster && !p.canUseSocket() {
		cfg.HTTP = "127.0.0.1:0"
	}
	cfg.Join = lists.Map(p.agents, func(a *agent.Agent) string { return a.Self().AddrPort.String() })

	a, err := agent.New(cfg)
	if err == nil && role == membership.RoleWorker {
		err = a.Handle(countWords)
	}
	if err == nil {
		err = a.Start(ctx)
	}
	if err != nil {
		return nil, err
	}

	p.agents = append(p.agents, a)
	return a, nil
}

// startAll starts all agents, and serves the API of the master.
func (p *pool) startAll(ctx context.Context) error {
	if err := os.MkdirAll(p.dir, 0o700); err != nil {
		return err
	}
	if err := secret.Create(p.secretFile()); err != nil {
		return err
	}

	if _, err := p.start(ctx, "tracker", membership.RoleTracker, ""); err != nil {
		return err
	}

	for i, data := range []string{`{"disk":"ssd"}`, `{"disk":"ssd"}`, `{"disk":"nvme","gpu":"a100"}`} {
		if _, err := p.start(ctx, fmt.Sprintf("w%d", i+1), membership.RoleWorker, data); err != nil {
			return err
		}
	}

	master, err := p.start(ctx, "master", membership.RoleMaster, "")
	if err != nil {
		return err
	}

	// Agents join in the background.
	if met := wake.Until(ctx, 5*time.Millisecond, timeout, p.allHaveMet); !met {
		return errors.New("the agents didn't find each other on 127.0.0.1")
	}

	if !p.canUseSocket() {
		info := master.Info()
		p.http, p.tokenFile = info.HTTP, info.TokenFile
		return nil
	}

	socket := p.socket()
	if err := os.MkdirAll(filepath.Dir(socket), 0o700); err != nil { // other users may read p.dir
		return err
	}
	l, err := net.Listen("unix", socket)
	if err != nil {
		return err
	}
	go api.NewServer(master.APIHandler()).Serve(l) // until this process ends
	return nil
}

// allHaveMet reports whether each agent knows all others.
func (p *pool) allHaveMet() bool {
	return !slices.ContainsFunc(p.agents, func(a *agent.Agent) bool { return len(a.Members()) < len(p.agents) })
}

// addr returns the address of the master's API.
func (p *pool) addr() string {
	return cmp.Or(p.http, "unix://"+p.socket())
}

// exportToken lets clients in this process use the master's API. Package client takes the token file
// from the environment, and the demo has two pools, so call it each time before connecting.
func (p *pool) exportToken() error {
	if p.tokenFile == "" {
		return nil
	}
	return os.Setenv("SCAGENT_TOKEN_FILE", p.tokenFile)
}

// client returns a client of the master's API.
func (p *pool) client() (*client.Client, error) {
	if err := p.exportToken(); err != nil {
		return nil, err
	}
	return client.New(p.addr())
}

func (p *pool) socket() string { return filepath.Join(p.dir, "api", "scagent.sock") }

// canUseSocket reports whether the system has unix sockets, and TMPDIR is short enough for one.
func (p *pool) canUseSocket() bool {
	const maxPathBytes = 103 // the limit on macOS; Linux allows 107
	return home.HasSockets() && len(p.socket()) <= maxPathBytes
}
