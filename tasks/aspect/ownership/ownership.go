package ownership

import (
	"os"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// Hostname returns the present name of this host. Only tests change it.
var Hostname = os.Hostname

// Identity identifies a user on a particular node, whose host name may have changed over time.
type Identity struct {
	Owner string   // USER@HOST, with the present name
	Hosts []string // the names that the node has had
	Node  string   // the node's id; if empty, only names are compared
}

// IsCalled reports whether owner, in the form USER@HOST, is the user's current name or an earlier
// one.
func (who Identity) IsCalled(owner string) bool {
	if owner == who.Owner {
		return true
	}
	return slices.ContainsFunc(who.Hosts, func(host string) bool { return owner == OnHost(who.Owner, host) })
}

// Owns reports whether a job with the given owner belongs to the user. from is the id of the node
// that handed the job to the keepers, or "" if that is unknown.
func (who Identity) Owns(owner, from string) bool {
	mayBeSameNode := who.Node == "" || from == "" || from == who.Node
	return mayBeSameNode && who.IsCalled(owner)
}

// OnHost returns owner, in the form USER@HOST, with its host part replaced by host.
func OnHost(owner, host string) string {
	at := strings.LastIndexByte(owner, '@') // the user name may contain an @ too
	if at < 0 {
		return owner
	}
	return tasks.OwnerName(owner[:at], host)
}

// InKeys returns the owner to use in the keys of reusable results and checkpoints. It uses the
// host's earliest name, so that the keys survive a renaming.
func InKeys(o *tasks.Options) string {
	if o.FirstHost == "" {
		return o.Owner
	}
	return OnHost(o.Owner, o.FirstHost)
}
