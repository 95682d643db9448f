package api

import (
	"net/url"
	"strings"

	"github.com/scagent/scagent/tasks/aspect/ownership"
)

// These query parameters accompany OwnerParameter, and carry the Hosts and Node of an
// ownership.Identity.
const (
	OwnerHostsParameter = "owner_hosts"
	OwnerNodeParameter  = "owner_node"
)

// IdentityOf returns the client's identity as a job owner, given the Info that the agent sent to
// that client.
func IdentityOf(info *Info) ownership.Identity {
	if len(info.OwnerHosts) == 0 {
		return ownership.Identity{Owner: info.Owner}
	}
	return ownership.Identity{Owner: info.Owner, Hosts: info.OwnerHosts, Node: info.ID}
}

// OwnerQuery returns the query parameters that restrict a list to the jobs of who.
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

// ParseOwnerQuery reads an identity from the query parameters that OwnerQuery produces.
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
