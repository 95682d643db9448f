package agent

import (
	"net"
	"net/netip"
	"os"

	"github.com/scagent/scagent/agent/doctor"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
)

// DefaultSecretFile returns the path of the secret file that this user's scagent commands use, which
// is also the default of Config.SecretFile. That is the file named by $SCAGENT_SECRET_FILE, or else
// the default secret. It creates nothing, and returns "" if that secret doesn't exist yet, or if
// SCAGENT_OPEN=true would make an agent ignore it.
func DefaultSecretFile() string {
	s := secret.SourceOf("", os.Getenv)
	s.Open, _ = secret.OpennessOfVariable(os.Getenv) // Start reports an invalid value

	file, _, _ := s.Choose() // Start reports a lost secret
	return file
}

// secretSource returns where an agent with this configuration gets its secret.
func (c *Config) secretSource(stateDir string) (s *secret.Source, err error) {
	s = &secret.Source{Env: c.homeEnv(), File: c.SecretFile, NewFile: c.NewSecretFile, StateDir: stateDir}

	switch {
	case c.Open || c.Insecure:
		s.Open = secret.InsistOnOpen
	case c.SecretFile == "":
		s.Open, err = secret.OpennessOfVariable(s.Env.Getenv)
	}
	return s, err
}

// chooseSecret returns what findSecret would use, but creates nothing; see secret.Source.Choose.
func (c *Config) chooseSecret() (file string, isOpen bool, err error) {
	s, err := c.secretSource(c.StateDir)
	if err != nil {
		return "", false, err
	}
	return s.Choose()
}

// findSecret sets Config.SecretFile to the file to use, or to "" for an open pool. It creates the
// default secret if necessary. stateDir is empty if the agent gets a numbered state directory.
func (a *Agent) findSecret(stateDir string) (err error) {
	if a.host != nil { // it uses the outer agent's secret
		a.secrets = a.host.secrets
		return nil
	}

	if a.secrets, err = a.cfg.secretSource(stateDir); err != nil {
		return err
	}
	a.cfg.SecretFile, err = a.secrets.Ensure()
	return err
}

// poolEnv returns the variables that let scagent join this pool from within a task, whose HOME isn't
// the user's. Only a task that may read the secret anyway gets its path.
func (a *Agent) poolEnv() map[string]string {
	env := map[string]string{}
	if a.cfg.Cluster != DefaultConfig().Cluster {
		env["SCAGENT_CLUSTER"] = a.cfg.Cluster
	}

	switch {
	case a.cfg.SecretFile == "":
		env[secret.OpenVariable] = "true"
	case a.runAs == nil || int(a.runAs.UID) == os.Geteuid():
		env[secret.PoolVariable] = secret.Absolute(a.cfg.SecretFile)
	}
	return env
}

// joinInviter tries the seeds at once after the agent has adopted another secret. They then include
// the inviting host.
func (a *Agent) joinInviter() {
	if err := a.pool.SetSeeds(invite.Seeds(*a.seeds.Load(), a.cfg.SecretFile)); err != nil && a.ctx.Err() == nil {
		a.logger.Warn("agent: can't join the inviting host", "err", err)
	}
}

// noteSharedSecret ends the replaceability of the secret if the present member m is on another host.
func (a *Agent) noteSharedSecret(m *membership.Member) {
	if a.rotation.IsReplaceable() && !a.ownAddresses().Has(m.AddrPort.Addr()) {
		a.rotation.NoteOtherHost()
	}
}

// hasOtherHosts reports whether a present member is on another host.
func (a *Agent) hasOtherHosts() bool {
	own := a.ownAddresses()
	for m := range a.pool.Present() {
		if !own.Has(m.AddrPort.Addr()) {
			return true
		}
	}
	return false
}

// hostHasKeepers reports whether this agent, or another one with its secret on this host, knows keepers.
func (a *Agent) hostHasKeepers() bool {
	return a.keeperMemory != nil && a.keeperMemory.hasKeepers() || a.secrets.HasKeepers(a.cfg.SecretFile)
}

// ownAddresses returns the addresses of this host.
func (a *Agent) ownAddresses() (own doctor.Addresses) {
	for _, at := range a.pool.Self().Endpoints {
		own = append(own, at.Addr())
	}
	if a.cfg.onRealNetwork() || a.port.IsOfSystem() {
		addrs, _ := net.InterfaceAddrs() // after an error, only the endpoints count
		for _, addr := range addrs {
			if prefix, err := netip.ParsePrefix(addr.String()); err == nil {
				own = append(own, prefix.Addr())
			}
		}
	}
	return own
}
