// Package admission lets new hosts into a pool by invitation. The invitation codes and their
// protocol are defined in package invite.
//
// The inviting node creates a code, and gives the pool's secret to the host that presents it,
// called the guest (invitations.go). The guest's agent redeems the code (join.go). Open invitations
// are stored with the node's settings (list.go).
//
// An invitation records the secret under which it was created, and expires once this node no longer
// accepts that secret. This takes no message, so it also works on a node that was off when the
// secret was replaced.
//
// The first guest turns an open pool, which has no secret, into a secured one. An agent in an open
// pool can't adopt a secret while it is running. Instead, it stores the secret, waits for its tasks
// to finish and stops, and the program that runs it starts it again (secure.go).
package admission
