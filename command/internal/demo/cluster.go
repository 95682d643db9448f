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
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
)

// demo is a cluster inside this process, on real sockets of 127.0.0.1: a tracker, three workers
// and a master. It has a random cluster name and uses no multicast, so it never joins a real pool.
type demo struct {
	env     *cmdutil.Env
	runLine Runner
	dir     string // for files, and for the socket of the master's API
	cluster string
	logger  *log.Logger
	agents  []*agent.Agent // the tracker, the workers, the master
	summary render.Table   // a line for each step
	failed  bool           // a step has failed

	secretFile string // empty: the pool is open
	http       string // the URL of the master's API, if it cannot use a socket
	printed    string // by the last command
}

// close ends all agents.
func (d *demo) close() {
	for _, a := range slices.Backward(d.agents) {
		a.Close()
	}
}

// start starts an agent that joins the others.
func (d *demo) start(ctx context.Context, name string, role membership.Role, data string) (*agent.Agent, error) {
	cfg := agent.DefaultConfig()
	cfg.Program = ""
	cfg.Name = name
	cfg.Roles = []membership.Role{role}
	cfg.Data = json.RawMessage(data)
	cfg.Cluster = d.cluster
	cfg.Logger = d.logger
	cfg.Temporary = true
	cfg.Multicast = false
	cfg.Bind = "127.0.0.1:0"
	cfg.Slots = 2
	cfg.TellsTrust = true
	cfg.SecretFile = d.secretFile
	if role == membership.RoleMaster && !d.canUseSocket() {
		cfg.HTTP = "127.0.0.1:0"
	}
	cfg.Join = lists.Map(d.agents, func(a *agent.Agent) string { return a.Self().AddrPort.String() })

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

	d.agents = append(d.agents, a)
	return a, nil
}

// startAll starts all agents, and serves the API of the master.
func (d *demo) startAll(ctx context.Context) error {
	if _, err := d.start(ctx, "tracker", membership.RoleTracker, ""); err != nil {
		return err
	}

	for i, data := range []string{`{"zone":"north","disk":"ssd"}`, `{"zone":"south","disk":"ssd"}`, `{"zone":"south","disk":"nvme","gpu":"a100"}`} {
		if _, err := d.start(ctx, fmt.Sprintf("w%d", i+1), membership.RoleWorker, data); err != nil {
			return err
		}
	}

	master, err := d.start(ctx, "master", membership.RoleMaster, "")
	if err != nil {
		return err
	}

	// Agents join in the background.
	if met := wake.Until(ctx, 5*time.Millisecond, timeout, d.allHaveMet); !met {
		return errors.New("the agents have not found each other on 127.0.0.1")
	}

	if !d.canUseSocket() {
		info := master.Info()
		d.http = info.HTTP
		return os.Setenv("SCAGENT_TOKEN_FILE", info.TokenFile) // package client reads it
	}

	socket := d.socket()
	if err := os.MkdirAll(filepath.Dir(socket), 0o700); err != nil { // other users may read d.dir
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
func (d *demo) allHaveMet() bool {
	return !slices.ContainsFunc(d.agents, func(a *agent.Agent) bool { return len(a.Members()) < len(d.agents) })
}

// addr returns the address of the master's API.
func (d *demo) addr() string {
	return cmp.Or(d.http, "unix://"+d.socket())
}

func (d *demo) socket() string { return filepath.Join(d.dir, "api", "scagent.sock") }

// canUseSocket reports whether the system has unix sockets, and TMPDIR is short enough for one.
func (d *demo) canUseSocket() bool {
	const maxPathBytes = 103 // of macOS; Linux allows 107
	return home.HasSockets() && len(d.socket()) <= maxPathBytes
}
