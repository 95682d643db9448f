package schema

import (
	"net/url"
	"strings"

	"github.com/scagent/scagent/tasks/ownership"
)

// These parameters add the other parts of an ownership.Identity to OwnerParameter.
const (
	OwnerHostsParameter = "owner_hosts"
	OwnerNodeParameter  = "owner_node"
)

// IdentityOf returns the identity of the client that has received info.
func IdentityOf(info *Info) ownership.Identity {
	if len(info.OwnerHosts) == 0 {
		return ownership.Identity{Owner: info.Owner}
	}
	return ownership.Identity{Owner: info.Owner, Hosts: info.OwnerHosts, Node: info.ID}
}

// OwnerQuery returns the parameters for a list with the jobs of a user.
func OwnerQuery(who ownership.Identity) url.Values {
	q := url.Values{}
	if who.Owner == "" {
		return q
	}

	q.Set(OwnerParameter, who.Owner)
	if len(who.Hosts) > 0 {
		q.Set(OwnerHostsParameter, strings.Join(who.Hosts, ","))
	}
	if who.Node != "" {
		q.Set(OwnerNodeParameter, who.Node)
	}
	return q
}

// ParseOwnerQuery is the reverse of OwnerQuery.
func ParseOwnerQuery(q url.Values) (ownership.Identity, error) {
	who := ownership.Identity{Owner: q.Get(OwnerParameter), Node: q.Get(OwnerNodeParameter)}
	if hosts := q.Get(OwnerHostsParameter); hosts != "" {
		who.Hosts = strings.Split(hosts, ",")
	}

	needsOwner := q.Has(OwnerParameter) || q.Has(OwnerHostsParameter) || q.Has(OwnerNodeParameter)
	if needsOwner && who.Owner == "" {
		return who, BadRequest("owner is empty: expected USER@HOST, as in GET /v1/info")
	}
	return who, nil
}
