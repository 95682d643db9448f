// Package secret implements a cluster's secret and everything derived from it: the keys for gossip
// and beacons, the nodes' certificates, and the signatures of HTTP requests.
//
// # Secrets and tokens
//
// A secret is 32 random bytes, written as "sck1-" followed by base32 and a checksum. Its holder may
// do everything: submit tasks, run them, and create tokens. A worker token begins with "scw1-" and
// is derived from the secret. Its holder may join the pool and run tasks, but not submit any.
//
// A secret file has mode 0600. Its first line is the current secret or token. The following lines
// are replaced secrets, each with the time until which it is still accepted, according to each
// node's own clock:
//
//	sck1-…
//	sck1-… until 2026-11-25T09:00:00Z
//
// An agent refuses to start if it doesn't know the version of a secret or token.
//
// # The default secret
//
// An agent that is given no secret uses the default one, and creates it if necessary (Source). Such
// a file begins with the comment "# only on this host" until another host gets its secret, and only
// so long may an invitation replace it (replaceable.go). These files can stand beside it:
//
//	secret.unasked  makes root's tasks run as nobody (IsUnasked)
//	secret.old      the replaceable secret that this host had before
//	secret.lock     locked while a process shares or replaces a replaceable secret
//
// # Keys
//
// These keys are derived from the secret by HKDF with SHA-256 (RFC 5869) and the salt "scagent/v1":
//
//	info         bytes  purpose
//	cluster-id   16     identifies the cluster in certificates; public
//	gossip       32     encrypts gossip packets
//	gossip-tag    4     identifies that key in a packet; public
//	discovery    32     encrypts beacons; MAC of signed HTTP requests
//	ca/master    32     seed of the Ed25519 key that certifies nodes that may submit
//	ca/worker    32     seed of the Ed25519 key that certifies workers
//
// A token contains all of these, except that it has only the public key of ca/master. The holder of
// a token can therefore read and forge gossip and beacons, and can add workers, but can't issue a
// certificate that permits submitting.
//
// # Certificates
//
// Each node issues its own certificate, with the URI scagent://CLUSTER-ID/ROLE/NODE. The node's id
// is the hash of the certified key. The peer checks the signature, the URI and the id (see
// Keyring). Certificates don't expire, so clocks need not be right. To revoke them, replace the
// secret. Connections use TLS 1.3, with certificates in both directions and without session
// tickets. If the user's own authority issues the certificates, node ids are derived in the same
// way (see PKI).
//
// # Rotation
//
// A Keyring contains the current secret and the replaced secrets that are still accepted. In a TLS
// handshake, each side must present a certificate that the other can verify. To make that possible,
// the client lists the cluster ids of its secrets in the server name, and the server sends the
// names of its authorities. Gossip stays encrypted with the old key for ten seconds, which gives
// all members time to learn the new one. If two hosts replace the secret at the same time,
// Chain.Merge resolves the conflict.
//
// While the old secret is still accepted, its holders can fetch the new one. This is how nodes
// catch up that were off during the change. To lock somebody out, replace the secret without this
// grace period.
//
// # Removal
//
// A Removal replaces all secrets with a new one that only the listed nodes get. The removed hosts
// know the old secrets, so the new one is sent only over connections on which both ends prove their
// node keys (see Keyring.KeyOnlyClient). The new chain doesn't contain the old secrets, and
// Chain.Merge ignores every chain that descends from them.
//
// # Routes
//
// These routes below /scagent/v1/ exist only in pools with a secret:
//
//   - GET secret returns the current secrets in the format of a secret file. Nodes that may not
//     submit get the worker tokens instead.
//   - POST removal passes on a removal (see removal.go). The client sends the server name
//     removal.scagent, and each end checks only the key in the other's certificate. The request and
//     the response are JSON: "claims" proves which secrets the sender has, and "grant" contains a
//     signed removal with its secret. If the two nodes share no secret and no grant applies, the
//     response lists the last four removals under "removals", without their secrets. Two different
//     removals that are signed by the same secret reveal that the pool has split.
//
// A tracker's clients sign their requests if they have no certificate (request.go). The nonce has
// 32 hexadecimal digits, and ts is in Unix seconds.
package secret
