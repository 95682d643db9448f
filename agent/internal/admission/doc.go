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
// A guest adopts the pool's secret while it runs, as package rotation does for any new secret in a
// replaceable file. Only a worker token takes a restart, because the agent then loses its master.
// An agent in an open pool neither invites nor is invited.
package admission
