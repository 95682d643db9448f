package ownership

import (
	"os"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// Hostname returns the present name of this host. Only tests change it.
var Hostname = os.Hostname

// Identity is a user of a node.
type Identity struct {
	Owner string   // USER@HOST, with the present name
	Hosts []string // the names that the node has had
	Node  string   // its id; empty: the name alone counts
}

// IsCalled reports whether the user has, or has had, a name.
func (who Identity) IsCalled(owner string) bool {
	if owner == who.Owner {
		return true
	}
	return slices.ContainsFunc(who.Hosts, func(host string) bool { return owner == OnHost(who.Owner, host) })
}

// Owns reports whether a job belongs to the user. from is the id of the node that has handed it to the keepers, if that is known.
func (who Identity) Owns(owner, from string) bool {
	mayBeSameNode := who.Node == "" || from == "" || from == who.Node
	return mayBeSameNode && who.IsCalled(owner)
}

// OnHost returns an owner with another name for its host.
func OnHost(owner, host string) string {
	at := strings.LastIndexByte(owner, '@') // the name of a user may have one too
	if at < 0 {
		return owner
	}
	return tasks.OwnerName(owner[:at], host)
}

// InKeys returns the owner of a job for the keys of reusable results and of checkpoints.
func InKeys(o *tasks.Options) string {
	if o.FirstHost == "" {
		return o.Owner
	}
	return OnHost(o.Owner, o.FirstHost)
}
