// Package invite lets hosts join a secured pool by a code that a user copies. Scagent invite makes an
// invitation on one node. The other host proves to that node that it has the key of the code, and gets the
// secret of the pool. It is no part of the stable API.
//
// # Codes
//
// An invitation consists of these parts:
//
//  1. scg1- and the id of the inviting node
//  2. in base32: its key (16 bytes), 1 for a worker token or else 0, and the cluster
//  3. 7 characters of a CRC-32 of all that
//  4. @ and the addresses
//
// # Protocol
//
// POST /scagent/v1/invitation over TLS returns the secret to an invited host. The body is a form with the "key" of the
// invitation, the host's "name", its random "guest_key", and as "id" the SHA-256 of that. A form without "guest_key" has a node
// id or a name as "id". The answer is the text of a secret file, and its header Scagent-Name names the node. A refused
// key gets 403 and one line. A node without a secret accepts TLS for HTTP alone, and its certificate has the key that
// its id is made of.
//
// # Files
//
// A host that has used an invitation has two more files beside its secret:
//
//   - secret.join: the addresses of the node that has sent the secret, a line for each
//   - secret.guest: the id of the last invitation that the host has tried, and its "guest_key"
package invite
