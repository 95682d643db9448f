// Package secret implements the secret of a cluster and everything derived from it: the keys of gossip and beacons,
// the certificates of nodes, and the signatures of HTTP requests. It is no part of the stable API, except for the
// types that this exposes.
//
// # Texts
//
// A secret is 32 random bytes, written as sck1- and base32 with a checksum. Its holder may do
// everything: submit tasks, run them, and make tokens. A worker token, scw1-, is made from the
// secret. Its holder may join the pool and run tasks, but not submit any.
//
// A secret file has mode 0600. Its first line is the current secret or token. The lines after it
// are replaced secrets, each with the time until which it is accepted:
//
//	sck1-…
//	sck1-… until 2026-11-25T09:00:00Z
//
// An agent refuses to start with a version of these texts that it does not know.
//
// # Keys
//
// The secret is the input of HKDF with SHA-256 (RFC 5869) and the salt "scagent/v1":
//
//	info         bytes  purpose
//	cluster-id   16     identifies the cluster in certificates; public
//	gossip       32     encrypts gossip packets
//	gossip-tag    4     identifies that key in a packet; public
//	discovery    32     encrypts beacons; MAC of signed HTTP requests
//	ca/master    32     seed of the Ed25519 key that certifies nodes that may submit
//	ca/worker    32     seed of the Ed25519 key that certifies workers
//
// A token has all of these except the seed ca/master, for which it has the public key. So the
// holder of a token can read and forge gossip and beacons, and can add workers. It cannot issue a
// certificate that permits to submit.
//
// # Certificates
//
// Each node issues its own certificate, with the URI scagent://CLUSTER-ID/ROLE/NODE. The node's id
// is the hash of the certified key. The other side checks the signature, the URI and the id, see
// Keyring. Certificates do not expire, so that clocks need not be right. To revoke them, replace
// the secret. TLS is version 1.3, with certificates in both directions and without session tickets.
// Certificates of the user's own authority give nodes their ids in the same way, see PKI.
//
// # Rotation
//
// A Keyring has the current secret and the replaced ones that are still accepted. In TLS, each side
// shows a certificate that the other can verify. The server name that a client sends contains the
// cluster ids of its secrets, and the server sends the names of its authorities. Gossip is
// encrypted with the old key for ten seconds, in which all members learn the new one. Chain.Merge
// resolves the conflict when two hosts replace the secret at the same time.
//
// While the old secret is accepted, its holders can fetch the new one. Nodes that were off during
// the change do so. To lock somebody out, replace the secret without this grace period.
//
// # Removal
//
// A Removal replaces all secrets by one that only the listed nodes get. The removed hosts have the old
// secrets, so the new one travels on connections on which both ends prove their node keys, see
// Keyring.KeyOnlyClient. The new chain does not contain the old secrets, and Chain.Merge ignores every
// chain that follows from them.
//
// # Routes
//
// These routes below /scagent/v1/ exist only in pools with a secret:
//
//   - GET secret returns the current secrets, as in a secret file. Nodes that may not submit get the worker tokens
//     instead.
//   - POST removal passes on a removal. The client sends the server name removal.scagent, and both ends check only the
//     key in the other's certificate. The request and the answer are JSON: "claims" proves the sender's secrets, and
//     "grant" has a signed removal with its secret. See removal.go. If the two have no common secret and no grant
//     applies, "removals" in the answer has the last four removals, without their secrets. Two different removals with a
//     signature of the same secret show a split.
//
// Clients of a tracker without a certificate sign their requests (request.go). The nonce has 32 hexadecimal digits, and
// ts is in Unix seconds.
package secret
