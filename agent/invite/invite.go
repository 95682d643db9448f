// Package invite lets hosts join a secured pool by a code that a user copies. Scagent invite makes an
// invitation on one node. The other host proves to that node that it has the key of the code, and gets the
// secret of the pool.
package invite

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/home"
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

	joinTimeout = 10 * time.Second // for each address
	maxAnswer   = 32 << 10
	seedsSuffix = ".join" // ends the name of the file with the addresses of the inviting node

	maxWrong = 10             // wrong keys of one source in a minute
	keepFor  = 24 * time.Hour // time after which an expired invitation is forgotten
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

// IsCode reports whether a text is meant as a code. The code may have an error.
func IsCode(text string) bool { return strings.HasPrefix(strings.ToLower(text), prefix) }

// Parse reads the result of Text. Its errors do not quote the text.
func Parse(text string) (*Code, error) {
	head, at, _ := strings.Cut(strings.ToLower(strings.TrimSpace(text)), "@")
	body, ok := strings.CutPrefix(head, prefix)
	end := max(len(body)-checkChars, 0)
	rest, err := secret.Base32.DecodeString(body[min(nodeChars, end):end])
	if !ok || err != nil || len(rest) <= keyBytes || secret.Checksum([]byte(body[:end]+at)) != body[end:] {
		return nil, errors.New("the invitation is cut off or has a typing error; copy the whole line of scagent invite again")
	}
	return &Code{Node: body[:nodeChars], Key: [keyBytes]byte(rest), Worker: rest[keyBytes] == 1, Cluster: string(rest[keyBytes+1:]), Addrs: strings.Split(at, ",")}, nil
}

var errOtherKey = errors.New("another key")

// Join gets the secret from the inviting node, and writes it to a file. The guest has the same id at each
// attempt. Join returns the name of the inviting node, and keeps its addresses for Seeds.
func (c *Code) Join(id, name, file string, dial func(ctx context.Context, addr string) (net.Conn, error)) (pool string, err error) {
	if _, err := os.Lstat(file); err == nil {
		return "", fmt.Errorf("there is a secret in %s already; if it is of no use, move it away", file)
	}
	if err := home.RewriteFile(file+seedsSuffix, []byte(strings.Join(c.Addrs, "\n")+"\n"), 0o600); err != nil {
		return "", fmt.Errorf("the secret could not be stored: %w", err)
	}
	err = fmt.Errorf("the inviting host does not answer at %s; invite from a host that this one can reach, or open its port for TCP", strings.Join(c.Addrs, " or "))
	client := http.Client{Timeout: joinTimeout, Transport: &http.Transport{
		DisableKeepAlives: true,
		TLSClientConfig:   &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, VerifyConnection: c.checkKey},
		DialContext:       func(ctx context.Context, _, addr string) (net.Conn, error) { return dial(ctx, addr) },
	}}
	for _, at := range c.Addrs {
		res, failed := client.PostForm("https://"+at+Path, url.Values{"id": {id}, "name": {name}, "key": {string(c.Key[:])}})
		if errors.Is(failed, errOtherKey) {
			err = fmt.Errorf("the machine at %s does not have the key of the inviting host, so it may be between the two; it got nothing from this one", at)
		}
		if failed != nil {
			continue
		}
		defer res.Body.Close()
		answer, _ := io.ReadAll(io.LimitReader(res.Body, maxAnswer)) // ParseChain notices what is missing
		if res.StatusCode != http.StatusOK {
			err = errors.New(strings.TrimSpace(string(answer)))
			break
		}
		chain, err := secret.ParseChain(answer)
		if err == nil {
			err = chain.Save(file)
		}
		return res.Header.Get(NameHeader), err
	}
	os.Remove(file + seedsSuffix)
	return "", err
}

// checkKey replaces the standard verification of TLS: it accepts only the key of the inviting node.
func (c *Code) checkKey(cs tls.ConnectionState) error {
	if id, err := secret.NodeID(cs.PeerCertificates[0].PublicKey); err != nil || id != c.Node {
		return errOtherKey
	}
	return nil
}

// Seeds returns join, followed by the addresses of the node that has sent the secret in a file.
func Seeds(join []string, file string) []string {
	if file == "" {
		return join
	}
	b, _ := os.ReadFile(file + seedsSuffix) // other secrets have none
	return slices.Concat(join, strings.Fields(string(b)))
}

// Invitation is stored without its key.
type Invitation struct {
	Hash   [sha256.Size]byte `json:"hash"` // of the key
	Until  time.Time         `json:"until"`
	Uses   int               `json:"uses"`
	Guests []string          `json:"guests"` // their ids
	Worker bool              `json:"worker"` // they get a worker token
}

// List has the invitations of a node. The caller serializes calls, and stores the List when Add or Admit
// has succeeded.
type List struct {
	Invitations []Invitation `json:"invitations,omitempty"`

	wrong  map[string]int // wrong keys of each source in the current minute
	minute time.Time
}

// Any reports whether a host may still come with an invitation, even with one that has expired.
func (l *List) Any() bool {
	return slices.ContainsFunc(l.Invitations, func(i Invitation) bool { return time.Since(i.Until) <= keepFor })
}

// Add makes an invitation, and returns its key.
func (l *List) Add(i Invitation) (key [keyBytes]byte) {
	rand.Read(key[:])
	i.Hash = sha256.Sum256(key[:])
	l.Invitations = slices.DeleteFunc(l.Invitations, func(i Invitation) bool { return time.Since(i.Until) > keepFor })
	l.Invitations = append(l.Invitations, i)
	return key
}

// Admit uses an invitation for a guest that comes from source. A guest that was admitted may ask again.
func (l *List) Admit(guest string, key []byte, source string) (worker bool, err error) {
	if time.Since(l.minute) >= time.Minute {
		l.minute, l.wrong = time.Now(), map[string]int{}
	}
	if l.wrong[source] >= maxWrong {
		return false, errors.New("too many wrong invitations came from this address; try again in a minute")
	}
	hash := sha256.Sum256(key)
	n := slices.IndexFunc(l.Invitations, func(i Invitation) bool { return i.Hash == hash })
	if n < 0 {
		l.wrong[source]++
		return false, errors.New("the invitation is not known here, or was made more than a day ago; invite again: scagent invite")
	}
	i := &l.Invitations[n]
	switch {
	case time.Now().After(i.Until):
		return false, fmt.Errorf("the invitation has expired at %s; invite again: scagent invite", i.Until.Format(time.DateTime))
	case slices.Contains(i.Guests, guest):
	case len(i.Guests) >= i.Uses:
		return false, errors.New("another host has used the invitation; invite again: scagent invite, with -uses N for several hosts")
	default:
		i.Guests = append(i.Guests, guest)
	}
	return i.Worker, nil
}
