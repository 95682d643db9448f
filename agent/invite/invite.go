package invite

import (
	"crypto/sha256"
	"errors"
	"strings"

	"github.com/scagent/scagent/agent/secret"
)

const (
	prefix     = "scg1-" // begins the text of a Code
	nodeChars  = 26      // of a node's id
	keyBytes   = 16
	checkChars = 7

	// Path is the route of the inviting node that redeems a code.
	Path = "/scagent/v1/invitation"
	// NameHeader of its answer is the name of the node.
	NameHeader = "Scagent-Name"
)

// Code is what the user of a node gives to a host that shall join the pool.
type Code struct {
	Node    string         // id of the inviting node, which is the hash of its key
	Key     [keyBytes]byte // proves that the user of that node has invited this host
	Worker  bool           // the host gets a worker token
	Cluster string
	Addrs   []string // of the inviting node, the best first
}

// Text returns the code as users pass it on. The method is not named String, so that no log contains a code
// by accident.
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

// IsCode reports whether a text is meant as a code. The code may have an error.
func IsCode(text string) bool { return strings.HasPrefix(strings.ToLower(text), prefix) }

// Parse reads the result of Text. Its errors do not quote the text.
func Parse(text string) (*Code, error) {
	head, at, _ := strings.Cut(strings.ToLower(strings.TrimSpace(text)), "@")
	body, ok := strings.CutPrefix(head, prefix)

	// The body has the node id, the encoded key, rights and cluster, and the checksum.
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
