// Package invite lets a host join a secured pool with a code that the user copies to it.
//
// The command "scagent invite" creates an invitation on one node, and prints its [Code]. The
// invited host connects to that node over TLS, proves that it knows the key in the code, and
// receives the pool's secret.
//
// The text of a code is described at [Code.Text], and the HTTP request at [Path].
//
// # Short codes
//
// A [ShortCode] only opens an envelope that contains a Code. The inviting node hands its envelopes to
// anybody who asks, and announces on the LAN that it has some. The invited host tries its short code
// on each ([Guest.Find]), and then continues as with the long code, which pins the inviting node's
// key. So a host that answers in that node's place learns nothing.
//
// The short code is also the guest's only proof of the inviting node: anyone who knows it can seal an
// envelope that leads to another pool. Invitations for workers therefore have no short code, because
// several hosts that aren't trusted share them.
//
// # Files
//
// A host that has used an invitation has more files next to its secret:
//
//   - secret.join lists the host names from -join and the inviting node's addresses, one per line.
//   - secret.guest contains the id of the last invitation that the host tried, and the random
//     "guest_key" that it sent.
//   - secret.envelope contains the last envelope that a short code has opened.
package invite
