package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

// access returns the rules for who may connect to an agent with this configuration, given whether it
// has a secret. The keys are left unset; openAccess adds them.
func (c *Config) access(isOpen bool) (a reach.Access, err error) {
	a.Insecure = c.Insecure
	switch {
	case c.PKI != nil && isOpen:
		err = errors.New("-tls-ca, -tls-cert and -tls-key also need a secret, for gossip and discovery; hint: remove -open, -insecure and SCAGENT_OPEN")
	case !c.Insecure && isOpen && c.Network == port.Machine: // a custom network has no known LAN
		a.LAN = port.NewNeighbours(c.Iface)
	}
	return a, err
}

// openAccess determines who may connect to this node, and as which user tasks run.
func (a *Agent) openAccess(context.Context) (err error) {
	if a.access, err = a.cfg.access(a.cfg.SecretFile == ""); err != nil {
		return err
	}

	if a.cfg.SecretFile != "" {
		if a.access.Keys, err = a.openKeys(); err != nil {
			return err
		}
		a.id.ID = a.access.Keys.Node() // with Config.PKI, it comes from the key of the certificate
	} else {
		_ = secret.RecordShared(a.home.StateDir, "") // a record that stays only prevents a start without a secret
	}

	if !a.access.Submits() { // this node has a worker token or a worker's certificate
		a.cfg.Roles = slices.DeleteFunc(slices.Clone(a.cfg.Roles), func(r membership.Role) bool { return r == membership.RoleMaster })
		if len(a.cfg.Roles) == 0 {
			return ErrWorkerToken
		}
	}

	if err := a.access.CheckSeeds(a.cfg.Join); err != nil {
		return err
	}
	a.openInvitations()

	if a.cfg.has(membership.RoleWorker) {
		a.runAs, err = a.cfg.taskUser(a.home.StateDir, a.cfg.SecretFile, a.settings.OpenPool.RunAs)
	}
	return err
}

// openKeys returns the keyring of a node with a secret.
func (a *Agent) openKeys() (*secret.Keyring, error) {
	a.rotation.File = a.cfg.SecretFile
	a.rotation.Copy = a.home.Path("secret")
	a.rotation.PKI = a.cfg.PKI
	if !a.cfg.Temporary {
		a.rotation.StateDir = a.home.StateDir
	}

	switch {
	case a.host != nil:
		a.rotation.Leader = a.host.access.Keys
	case a.cfg.PKI == nil:
		if err := a.removals.Load(a.home); err != nil {
			return nil, err
		}
		a.rotation.Removals = a.removals
	}

	hosts := []string{a.name, "localhost"}
	if a.cfg.has(membership.RoleTracker) {
		hosts = append(hosts, secret.AnyName)
	}
	if a.cfg.Advertise != "" {
		addr, _ := a.cfg.advertise(netip.AddrPort{}) // New has checked it
		hosts = append(hosts, addr.Addr().String())
	}
	return a.rotation.Open(a.id.Key, hosts)
}

// closeRejected closes all connections whose secret is no longer accepted.
func (a *Agent) closeRejected() {
	a.hub.Recheck()
	a.conns.CloseRejected()
	a.public.CloseRejected()
}

// nobody is the user for the tasks of an agent that runs as root, unless its user has chosen a secret.
const nobody = "nobody"

// taskUser returns the user that tasks run as, or nil for the agent's own user. secretFile is empty
// if there is no secret yet. before is state.OpenPool.RunAs.
func (c *Config) taskUser(stateDir, secretFile, before string) (*process.User, error) {
	root := os.Geteuid() == 0

	name := c.Policy.RunAs
	if name == "" && secretFile != "" {
		name = before
	}
	if name == "" {
		startsNoProcess := slices.Equal(c.Policy.Kinds, []tasks.Kind{tasks.Function})
		isExposedRoot := root && c.onRealNetwork() && (secretFile == "" || secret.IsUnasked(secretFile))
		if !isExposedRoot || startsNoProcess {
			return nil, nil
		}
		name = nobody
	}

	u, err := process.LookupUser(name)
	switch {
	case err != nil && c.Policy.RunAs == "":
		return nil, fmt.Errorf("an agent that runs as root runs tasks as %s, but %w; hint: choose another user with -run-as", nobody, err)
	case err != nil:
		return nil, fmt.Errorf("-run-as: %w", err)
	case int(u.UID) == os.Geteuid():
		return nil, nil
	case !root:
		return nil, fmt.Errorf("-run-as %s: the agent must run as root to run tasks as another user", name)
	}
	return u, checkPassable(stateDir, u)
}

// checkPassable returns an error if u lacks permission to pass through dir or one of its parents.
// Directories that don't exist yet are skipped.
func checkPassable(dir string, u *process.User) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}

	for {
		st, err := os.Stat(dir)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return err
		case !u.MayPass(st):
			return fmt.Errorf("tasks run as user %s, who can't enter %s to reach their work directories; "+
				"hint: use another -state-dir or -run-as user, or allow access with: chmod o+x %s", u.Name, dir, tasks.QuoteWord(dir))
		}

		up := filepath.Dir(dir)
		if up == dir {
			return nil
		}
		dir = up
	}
}
