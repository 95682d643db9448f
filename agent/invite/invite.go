package invite

import (
	"crypto/sha256"
	"errors"
	"strings"

	"github.com/scagent/scagent/agent/secret"
)

const (
	prefix     = "scg1-" // begins the text of a Code
	nodeChars  = 26      // length of a node's id
	keyBytes   = 16
	checkChars = 7

	// Path is the route on the inviting node at which an invited host redeems its code.
	//
	// The request is a POST over TLS. Its body is a form with the invitation's "key", the host's
	// "name" and the host's random "guest_key". The response is the text of a secret file.
	// A refused key gets status 403 and a one-line message.
	Path = "/scagent/v1/invitation"
	// NameHeader is the response header that gives the inviting node's name.
	NameHeader = "Scagent-Name"
)

// Code is an invitation in the form that a user copies to the host that should join the pool.
type Code struct {
	Node    string         // id of the inviting node, which is the hash of its key
	Key     [keyBytes]byte // proves that the user of that node has invited this host
	Worker  bool           // the host gets a worker token instead of the full secret
	Cluster string
	Addrs   []string // the inviting node's addresses, best first

	names []string // the host names under which the guest has looked for that node; set by Guest.Find
}

// Text returns the code in the form that users copy. The method is not named String, so that a code
// is never logged by accident. The text consists of:
//
//  1. "scg1-" and the inviting node's id
//  2. in base32, the invitation's key (16 bytes), a byte that is 1 for a worker token and otherwise
//     0, and the cluster name
//  3. 7 characters of a CRC-32, which covers parts 1 and 2 without "scg1-", and the addresses
//  4. "@" and the addresses, separated by commas
func (c *Code) Text() string {
	rights := byte(0)
	if c.Worker {
		rights = 1
	}

	at := strings.Join(c.Addrs, ",")
	body := c.Node + secret.Base32.EncodeToString(append(append(c.Key[:], rights), c.Cluster...))
	return prefix + body + secret.Checksum([]byte(body+at)) + "@" + at
}

// ID returns the public id of the invitation, see Invitation.ID.
func (c *Code) ID() string {
	i := Invitation{Hash: sha256.Sum256(c.Key[:])}
	return i.ID()
}

// IsCode reports whether text begins like a code. It doesn't check that the code is valid.
func IsCode(text string) bool { return strings.HasPrefix(strings.ToLower(text), prefix) }

// Parse parses a code in the form that [Code.Text] returns. Its errors don't quote the text.
func Parse(text string) (*Code, error) {
	head, at, _ := strings.Cut(strings.ToLower(strings.TrimSpace(text)), "@")
	body, ok := strings.CutPrefix(head, prefix)

	// The body consists of the node id, the encoded key, rights and cluster, and the checksum.
	end := max(len(body)-checkChars, 0)
	rest, err := secret.Base32.DecodeString(body[min(nodeChars, end):end])
	checksumMatches := secret.Checksum([]byte(body[:end]+at)) == body[end:]
	isComplete := ok && err == nil && len(rest) > keyBytes
	if !isComplete || !checksumMatches {
		return nil, errors.New(`the invitation is incomplete or contains a typo; hint: copy the whole command that "scagent invite" printed`)
	}

	return &Code{
		Node:    body[:nodeChars],
		Key:     [keyBytes]byte(rest),
		Worker:  rest[keyBytes] == 1,
		Cluster: string(rest[keyBytes+1:]),
		Addrs:   strings.Split(at, ","),
	}, nil
}
