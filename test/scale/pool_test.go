//go:build integration && unix

package scale

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
)

const (
	slots       = 4                      // of each worker
	oneWayDelay = 500 * time.Microsecond // between any two hosts
	startSpread = 2 * time.Second        // hosts that start together do so within this time

	// probeTime is how long memberlist may still probe after its shutdown. A bubble must outlast these goroutines.
	probeTime = time.Minute
)

// host is a machine with at most one agent.
type host struct {
	name   string
	ip     string
	worker bool
	agent  *agent.Agent // nil while none runs
}

// pool is a simulated pool. The goroutine of the test owns it, and lends single hosts to other goroutines in each.
type pool struct {
	t        *testing.T
	network  *memnet.Network
	dir      string // holds the state directories
	secret   *secret.Secret
	views    *views
	warnings *warnings
	load     *load // nil while no tasks are submitted

	hosts      []*host // the submitter, then the bystanders, then the workers
	submitter  *host
	bystanders []*host
	workers    []*host
}

// newPool returns n hosts that are switched off. Their agents are closed when the test ends.
func newPool(t *testing.T, n int) *pool {
	p := &pool{
		t:        t,
		network:  memnet.New(),
		dir:      t.TempDir(),
		secret:   secret.New(),
		warnings: &warnings{},
	}
	p.network.SetDelay(oneWayDelay)

	firstWorker := 1 + max(2, n/10)
	for i := range n {
		p.hosts = append(p.hosts, &host{
			name:   fmt.Sprintf("n%d", i+1),
			ip:     fmt.Sprintf("10.0.%d.%d", i/250, i%250+1),
			worker: i >= firstWorker,
		})
	}
	p.submitter = p.hosts[0]
	p.bystanders = p.hosts[1:firstWorker]
	p.workers = p.hosts[firstWorker:]
	p.views = newViews(p.hosts)

	t.Cleanup(func() {
		p.cutPower(running(p.hosts))
		time.Sleep(probeTime)
	})
	return p
}

// running returns the hosts that have an agent.
func running(hosts []*host) (on []*host) {
	for _, h := range hosts {
		if h.agent != nil {
			on = append(on, h)
		}
	}
	return on
}

// each calls f for all hosts at the same time, and waits for the calls.
func each(hosts []*host, f func(*host)) {
	var wg sync.WaitGroup
	for _, h := range hosts {
		wg.Go(func() { f(h) })
	}
	wg.Wait()
}

// start starts the agents of the hosts, in random order.
func (p *pool) start(hosts []*host) {
	each(hosts, func(h *host) {
		time.Sleep(rand.N(startSpread))
		if err := p.startAgent(h); err != nil {
			p.t.Errorf("start %s: %v", h.name, err)
		}
	})

	if len(running(hosts)) < len(hosts) {
		p.t.FailNow()
	}
}

func (p *pool) startAgent(h *host) error {
	cfg := p.config(h)
	if err := (secret.Chain{{Secret: p.secret}}).Save(cfg.SecretFile); err != nil {
		return err
	}

	a, err := agent.New(cfg)
	if err != nil {
		return err
	}
	if err := a.Handle(sleep); err != nil {
		return err
	}
	if err := a.Start(p.t.Context()); err != nil {
		return err
	}

	h.agent = a
	p.views.setBoot(h, a.Self().Boot)
	return nil
}

func (p *pool) config(h *host) agent.Config {
	cfg := agent.DefaultConfig()
	cfg.Name = h.name
	cfg.Slots = slots
	if !h.worker {
		cfg.Roles = []membership.Role{membership.RoleMaster}
	}

	cfg.Temporary = true // no socket
	cfg.StateDir = filepath.Join(p.dir, h.name)
	cfg.SecretFile = filepath.Join(p.dir, h.name+".secret")

	cfg.Network = p.network.Host(h.ip)
	cfg.Bind = h.ip + ":44201"
	cfg.Multicast = false
	if h != p.submitter {
		cfg.Join = []string{p.submitter.ip}
	}

	cfg.TellsTrust = true
	cfg.Slog = slog.New(hostLog{p.warnings, p.views, h})
	cfg.OnEvent = p.views.open(h)
	return cfg
}

// stop ends the agents of the hosts in order: they finish their tasks and leave the pool.
func (p *pool) stop(hosts []*host) {
	each(hosts, func(h *host) {
		ctx, cancel := context.WithTimeout(p.t.Context(), time.Minute)
		defer cancel()

		p.views.setBoot(h, "")
		if err := h.agent.Stop(ctx); err != nil {
			p.t.Errorf("stop %s: %v", h.name, err)
		}
		h.agent = nil
	})
}

// kill ends the agents of the hosts as kill -9 does.
func (p *pool) kill(hosts []*host) { p.crash(hosts, (*memnet.Host).Kill) }

// cutPower makes the hosts fall silent.
func (p *pool) cutPower(hosts []*host) { p.crash(hosts, (*memnet.Host).Vanish) }

// crash applies a fault to the hosts, and then closes their agents, which can no longer send anything.
func (p *pool) crash(hosts []*host, fault func(*memnet.Host)) {
	for _, h := range hosts {
		p.views.setBoot(h, "")
		fault(p.network.Host(h.ip))
	}

	each(hosts, func(h *host) {
		h.agent.Close() // a crash has no error
		h.agent = nil
	})
}

// awaitAgreement waits until each running host lists exactly the running agents as present.
func (p *pool) awaitAgreement() {
	const limit = 10 * time.Minute

	deadline := time.Now().Add(limit)
	for {
		wrong := p.views.disagreement()
		if wrong == "" {
			return
		}

		if time.Now().After(deadline) {
			p.t.Fatalf("after %v, %s", limit, wrong)
		}
		time.Sleep(100 * time.Millisecond)
	}
}
