package agent

import (
	"cmp"
	"context"
	"time"

	"github.com/scagent/scagent/agent/doctor"
	"github.com/scagent/scagent/agent/internal/metrics"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/membership"
)

// onRealNetwork reports whether the agent uses the host's network, rather than a test network or
// another custom one.
func (c *Config) onRealNetwork() bool { return c.Network == port.Machine }

// listenHTTP opens the port of Config.HTTP. startAPI starts its server.
func (a *Agent) listenHTTP(ctx context.Context) error {
	if a.cfg.HTTP == "" {
		return nil
	}
	return a.local.listen(ctx, a.cfg.HTTP, a.home)
}

// serveMetrics serves the metrics on the port of Config.Metrics.
func (a *Agent) serveMetrics(ctx context.Context) error {
	if a.cfg.Metrics == "" {
		return nil
	}

	l, err := metrics.Listen(ctx, a.cfg.Metrics)
	if err != nil {
		return err
	}

	a.serve(l, metrics.NewServer(metricsHandler(&a.parts, a.Ready)))
	a.logger.Info("agent: serving metrics", "url", "http://"+l.Addr().String()+metrics.Path)
	return nil
}

// openPort opens the port for other nodes.
func (a *Agent) openPort(ctx context.Context) error {
	bind, portGiven, err := port.ParseBind(a.cfg.Bind)
	if err != nil {
		return err
	}

	cfg := port.Config{
		Bind:    bind.String(),
		Network: a.cfg.Network,
		Logger:  a.cfg.Logger,
		Strict:  portGiven && a.term == nil,
	}

	// Other nodes expect a tracker at its port.
	if a.cfg.has(membership.RoleTracker) {
		cfg.Strict = true
		cfg.Patience = time.Minute
	}

	a.access.ConfigurePort(&cfg)

	if bind.Port() == port.DefaultNumber {
		done := a.askForDefaultPort(cfg.Strict)
		defer done()
	}

	a.port, err = port.Open(ctx, cfg)
	return err
}

// openConnector creates the connector to other nodes, and passes it to the parts that New has created.
func (a *Agent) openConnector(context.Context) error {
	a.conns = reach.NewConnector(a.connectorConfig())

	a.copies.home = a.home
	a.copies.conns = a.conns
	a.copies.pki = a.cfg.PKI != nil
	a.copies.self = doctor.Process{ID: a.id.ID, Boot: a.id.Boot, Name: a.name}

	a.rotation.Conns = a.conns
	a.rotation.Recheck = func() { a.hub.Recheck() }
	a.rotation.Disconnect = a.closeRejected
	a.rotation.Adopted = a.joinInviter

	a.removals.Connect(a.conns)
	a.invitations.Connect(a.conns)
	return nil
}

// connectorConfig returns the configuration of the connector. Its callbacks use the bus and the hub, which open later.
func (a *Agent) connectorConfig() reach.ConnectorConfig {
	shortLived := a.cfg.Temporary && a.cfg.onRealNetwork()
	cfg := reach.ConnectorConfig{
		Context: a.ctx,
		ID:      a.id.ID,
		Port:    a.port,
		Access:  a.access,
		Iface:   a.cfg.Iface,
		Logger:  a.logger,
		Relays:  !a.cfg.NoRelay && !shortLived,
		Rotated: a.rotation.Announced.Send,
		Heard:   func(from string, msg []byte) { a.bus.Hear(from, msg) },
		Call: func(node string, t port.Token) bool {
			link := a.hub.Get(node)
			if link == nil {
				return false
			}
			return link.SendCall(t) == nil
		},
		Link: func(ctx context.Context, node string) error {
			_, err := a.hub.Connect(ctx, node)
			return err
		},
	}

	if a.cfg.Advertise != "" {
		cfg.Advertise, _ = a.cfg.advertise(a.port.Addr()) // New has checked it
	}
	if a.cfg.onRealNetwork() {
		cfg.Nearby = cmp.Or(a.access.LAN, port.NewNeighbours(a.cfg.Iface))
	}
	return cfg
}

// watchNetwork follows the addresses of the host, and tests whether other nodes can connect to it.
func (a *Agent) watchNetwork(context.Context) error {
	if !a.cfg.onRealNetwork() {
		return nil
	}

	if !a.hasFixedAddress() {
		a.wg.Go(func() { a.conns.Follow(a.beacon) })
	}
	if !a.cfg.Temporary || a.term != nil {
		a.wg.Go(a.conns.Watch)
	}
	return nil
}

// hasFixedAddress reports whether Config.Advertise or Config.Bind fixes the address at which other
// nodes connect.
func (a *Agent) hasFixedAddress() bool {
	return a.cfg.Advertise != "" || !a.port.Addr().Addr().IsUnspecified()
}
