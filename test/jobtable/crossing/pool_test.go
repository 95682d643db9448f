//go:build integration && unix

package crossing

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

const (
	submitter = "n1"
	linkDelay = time.Millisecond
	apiHost   = "127.0.0.1"
	apiAddr   = apiHost + ":80"
)

var (
	workers = []string{"n2", "n3"}
	hosts   = []string{submitter, "n2", "n3"}
)

// pool is the submitter's agent and two workers, in memory.
type pool struct {
	*agenttest.Cluster
	t      *testing.T
	dir    string
	job    *job
	ledger *ledger

	loopback *memnet.Network // between the commands and their agent
	server   *http.Server
}

func newPool(t *testing.T, j *job, l *ledger) *pool {
	p := &pool{t: t, dir: t.TempDir(), job: j, ledger: l, loopback: memnet.New()}
	must(secret.Chain{{Secret: secret.New()}}.Save(filepath.Join(p.dir, "secret")))

	p.Cluster = agenttest.New(t, len(hosts), p.configure)
	p.WaitMembers(t)
	p.Delay(linkDelay)

	p.serveAPI()
	t.Cleanup(func() { p.server.Close() })

	if j.Keepers > 0 {
		must(p.agent(submitter).Keep(t.Context(), api.KeepRequest{Hosts: hosts[len(hosts)-j.Keepers:]}))
		time.Sleep(10 * time.Second)
	}
	return p
}

func (p *pool) configure(_ int, cfg *agent.Config) {
	cfg.Network = host{cfg.Network.(*memnet.Host), p.job, p.ledger}
	cfg.StateDir = filepath.Join(p.dir, cfg.Name)
	cfg.SecretFile = filepath.Join(p.dir, "secret")
	cfg.Resources = tasks.Resources{"licence": 1}
	if cfg.Name == submitter {
		cfg.Roles = []membership.Role{membership.RoleMaster}
	}

	cfg.Logger = log.New(io.Discard, "", 0)
	if *simLog {
		cfg.Logger = log.New(os.Stdout, fmt.Sprintf("\t%s ", cfg.Name), log.Lmicroseconds|log.LUTC)
	}
}

func numberOf(name string) int { return slices.Index(hosts, name) + 1 }

func (p *pool) agent(name string) *agent.Agent { return p.Agent(numberOf(name)) }

// serveAPI listens at one address for all starts of the agent, so that a command can connect again.
func (p *pool) serveAPI() {
	listener, packets, err := p.loopback.Host(apiHost).Listen(context.Background(), apiAddr)
	must(err)
	packets.Close()

	p.server = &http.Server{Handler: p.agent(submitter).APIHandler()}
	go p.server.Serve(listener)
}

func (p *pool) dialAPI(ctx context.Context) (net.Conn, error) {
	return p.loopback.Host("127.0.0.2").Dial(ctx, apiAddr)
}

// kill ends an agent as SIGKILL does. Agent.Close still writes to the disk, so the files are put back afterwards.
func (p *pool) kill(name string) {
	dir := filepath.Join(p.dir, name)
	synctest.Wait()
	must(exec.Command("cp", "-a", dir, dir+".killed").Run())

	p.close(name)

	must(os.RemoveAll(dir))
	must(os.Rename(dir+".killed", dir))
}

// stop ends an agent as SIGTERM does.
func (p *pool) stop(name string) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()

	p.agent(name).Stop(ctx) // its error says that tasks still ran
	p.close(name)
}

func (p *pool) close(name string) {
	if name == submitter {
		p.server.Close()
	}
	p.Kill(numberOf(name))
}

func (p *pool) restart(name string) {
	time.Sleep(2 * time.Second)
	p.Restart(p.t, numberOf(name))
	if name == submitter {
		p.serveAPI()
	}
}

func (p *pool) cutOff(name string, length time.Duration) {
	for _, other := range hosts {
		if other != name {
			p.Cut(numberOf(name), numberOf(other))
		}
	}
	time.Sleep(length)
	p.Net.HealAll()
}

func (p *pool) setAvailable(name string, available bool) {
	value(p.agent(name).ChangeAvailability(api.AvailableRequest{Available: &available, Now: !available}))
}

func (p *pool) removeCaches(name string) {
	blobs := filepath.Join(p.dir, name, "blobs")
	value(os.Stat(blobs)) // notices a new layout
	must(os.RemoveAll(blobs))
	must(os.RemoveAll(filepath.Join(p.dir, name, "env")))
}

func (p *pool) leader() string {
	keepers := p.agent(submitter).Keepers(context.Background()).Keepers
	return keepers[slices.IndexFunc(keepers, func(k api.Keeper) bool { return k.State == "leader" })].Name
}
