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

// DefaultSecretFile returns the path of the secret file that this user's scagent commands use, or
// "" if there is none. That is the file named by $SCAGENT_SECRET_FILE, or else the one written by
// `scagent secret new` or by an invitation. Assign it to Config.SecretFile to join the same pool as
// this user's `scagent agent`.
func DefaultSecretFile() string { return secret.Find("", os.Getenv) }

// access returns the rules for who may connect to an agent with this configuration. The keys are
// left unset; openAccess adds them.
func (c *Config) access() (a reach.Access, err error) {
	a.Insecure = c.Insecure
	switch {
	case c.Insecure && c.SecretFile != "":
		err = errors.New("-insecure can't be used with a secret; hint: remove one of them")
	case c.PKI != nil && c.SecretFile == "":
		err = errors.New("-tls-ca, -tls-cert and -tls-key also need a secret, for gossip and discovery; hint: create one with: scagent secret new")
	case !c.Insecure && c.SecretFile == "" && c.Network == port.Machine: // a custom network has no known LAN
		a.LAN = port.NewNeighbours(c.Iface)
	}
	return a, err
}

// openAccess determines who may connect to this node, and as which user tasks run.
func (a *Agent) openAccess(context.Context) (err error) {
	if a.access, err = a.cfg.access(); err != nil {
		return err
	}

	if a.cfg.SecretFile != "" {
		if a.access.Keys, err = a.openKeys(); err != nil {
			return err
		}
		a.id.ID = a.access.Keys.Node() // with Config.PKI, it comes from the key of the certificate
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
	if err := a.openInvitations(); err != nil {
		return err
	}

	if a.cfg.has(membership.RoleWorker) {
		a.runAs, err = a.cfg.taskUser(a.home.StateDir, a.settings.OpenPool.RunAs)
	}
	return err
}

// openKeys returns the keyring of a node with a secret.
func (a *Agent) openKeys() (*secret.Keyring, error) {
	a.rotation.File = a.cfg.SecretFile
	a.rotation.Copy = a.home.Path("secret")
	a.rotation.PKI = a.cfg.PKI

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

// nobody is the default user for tasks when the agent runs as root without a secret, because any
// host on the LAN may then submit tasks.
const nobody = "nobody"

// taskUser returns the user that tasks run as, or nil for the agent's own user. If the node was in
// an open pool before it got its secret, before is the user that its tasks ran as then.
func (c *Config) taskUser(stateDir, before string) (*process.User, error) {
	root := os.Geteuid() == 0
	secured := c.SecretFile != ""

	name := c.Policy.RunAs
	if name == "" && secured {
		name = before
	}
	if name == "" {
		startsNoProcess := slices.Equal(c.Policy.Kinds, []tasks.Kind{tasks.Function})
		isExposedRoot := root && !secured && c.onRealNetwork()
		if !isExposedRoot || startsNoProcess {
			return nil, nil
		}
		name = nobody
	}

	u, err := process.LookupUser(name)
	switch {
	case err != nil && c.Policy.RunAs == "":
		return nil, fmt.Errorf("without a secret, an agent that runs as root runs tasks as %s, but %w; hint: choose another user with -run-as", nobody, err)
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
