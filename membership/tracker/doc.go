// Package tracker implements the HTTP API through which hosts find a pool without multicast, and its client. It is no
// part of the stable API.
//
// A tracker is a member of the pool at a well-known address. It lists the pool's members and the hosts
// that have announced themselves. Any HTTP client can use it:
//
//	GET  /hostsAvailable    list the hosts
//	POST /hostsAvailable    announce a host; returns the list including that host
//
// The response is {"masters":[HOST,...],"workers":[HOST,...]}. Each HOST has addr, port and data, and, where
// known, id, name, roles, available, slots and lastSeen. A host with both roles is in both lists. An
// announcement is a HOST with role or roles. Without addr, the tracker uses the request's source address. An
// announcement expires after TTL, which is 2.5 intervals of 3 s, unless it is repeated. If a member of the
// pool has the announced address, the tracker lists only the member. data may be any JSON value; the tracker
// only removes whitespace.
//
// # Services
//
// The tracker also answers the HTTP clients of sc-discovery, the library of supercluster, in the format of
// its tracker:
//
//	POST /    announce services; returns all services
//
// The body is {"services":{ID:{id,name,data,available},...}}. Clients send it every 3 s, with an empty map if
// they announce nothing. The response is a map from id to {id, name, data, available, rinfo}. rinfo holds the
// address, family and port from which the service was announced.
//
// A service is named after its role. The map therefore contains a host once for each of its roles, with the
// id ROLE:ID and the host's own address in rinfo. Conversely, a service named after a role is listed among the
// hosts, with External set. Its address is the source of the announcement. Its port is the port field of its
// data, or else the source port. Services with other names appear only in the map and in Announced. The id of
// a service is its key in the map. A service cannot take the id of a member.
//
// A service also expires after TTL. For another 4.5 s the map lists it with available false and without data,
// because sc-discovery clients detect departures only this way. The same applies to members that left.
//
// # Errors
//
// An error response is one line of JSON:
//
//	{"error":{"code":"bad_host","message":"port is 0; want 1 to 65535"}}
//
// If one service in a request is invalid, the tracker rejects all of them.
//
// # Limits
//
// See the Max constants. A full tracker answers 503 until hosts expire.
//
// # Trust
//
// Every client that can reach the handler can list and announce hosts. Access control is up to the server that
// mounts the handler. The handler itself rejects cross-origin requests from browsers. The client does not
// trust the tracker: it omits hosts with invalid addresses, does not follow redirects, and returns an error
// for responses of more than MaxAnswerBytes.
package tracker
