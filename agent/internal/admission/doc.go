// Package admission lets hosts into a pool by invitation. Package invite has the codes and their protocol.
//
// The inviting node makes a code, and gives the secret to a guest that presents it (invitations.go). The agent of the
// guest redeems the code (join.go). The open invitations are stored with the settings of the node (list.go).
//
// An invitation names the secret under which it was made, and ends when this node no longer accepts that secret.
// No message is needed for that, so it also applies on a node that was off when the secret was replaced.
//
// The first guest changes an open pool into a secured one. An open agent cannot get a secret while it runs. So it
// stores the secret, waits for its tasks and ends, and its program starts it again (secure.go).
package admission
