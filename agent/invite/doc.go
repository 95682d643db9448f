// Package invite lets a host join a secured pool with a code that the user copies to it. It is one
// of scagent's building blocks, and isn't meant for direct use, though its exported names stay
// compatible.
//
// The command "scagent invite" creates an invitation on one node, and prints its [Code]. The
// invited host connects to that node over TLS, proves that it knows the key in the code, and
// receives the pool's secret.
//
// The text of a code is described at [Code.Text], and the HTTP request at [Path].
//
// # Files
//
// A host that has used an invitation has two more files next to its secret:
//
//   - secret.join lists the addresses of the inviting node, one per line.
//   - secret.guest contains the id of the last invitation that the host tried, and the random
//     "guest_key" that it sent.
package invite
