// Package tracker implements the HTTP API through which hosts find a pool without multicast, and a
// client for it.
//
// A tracker is a member of the pool at a well-known address. It lists the pool's members and the
// hosts that have announced themselves. Any HTTP client can use it:
//
//	GET  /hostsAvailable    list the hosts
//	POST /hostsAvailable    announce a host; returns the list including that host
//
// The response is {"masters":[HOST,...],"workers":[HOST,...]}, and a host with both roles is in
// both lists. Each HOST has the fields addr, port, data and available and, where they apply, id,
// name, roles, slots, external and lastSeen. data may be any JSON value, from which the tracker
// only removes whitespace.
//
// An announcement is a HOST with a role or roles field. If it has no addr, the tracker uses the
// request's source address. It expires after TTL (7.5 s, or 2.5 intervals of 3 s) unless it is
// repeated. If a member of the pool has the announced address, the tracker lists only the member.
//
// # Services
//
// The tracker also serves the HTTP clients of sc-discovery, supercluster's discovery library, in
// the format that they expect:
//
//	POST /    announce services; returns all services
//
// The body is {"services":{ID:{id,name,data,available},...}}. Clients send it every 3 s, with an
// empty map if they announce nothing. The response is a map from id to {id, name, data, available,
// rinfo}, where rinfo gives the address, family and port from which the service was announced.
//
// Each role of a host appears in the map as a service that is named after the role, with the id
// ROLE:ID and the host's own address in rinfo. Conversely, an announced service named master or
// worker is listed among the hosts, with External set. Its address is the source of the
// announcement, and its port is the port field of its data, or else the source port. Services with
// other names appear only in the map and in Handler.Announced. A service's id is its key in the
// map, and it can't take a member's id.
//
// A service also expires after TTL. For another 4.5 s, the map lists it with available false and
// without data, because that is the only way that sc-discovery clients detect departures. The same
// applies to members that left.
//
// # Errors
//
// An error response is one line of JSON:
//
//	{"error":{"code":"bad_host","message":"invalid port 0: expected 1 to 65535"}}
//
// If one service in a request is invalid, the tracker rejects all of them.
//
// # Limits
//
// The constants whose names begin with Max give the limits. A full tracker answers announcements
// of new hosts with 503 until other hosts expire.
//
// # Trust
//
// Every client that can reach the handler can list and announce hosts. Access control is up to the
// server that mounts the handler. The handler itself rejects cross-origin announcements from
// browsers. The client doesn't trust the tracker: it omits hosts with invalid addresses, doesn't
// follow redirects, and returns an error for responses larger than MaxAnswerBytes.
package tracker
