package invite

import (
	"context"
	"crypto/rand"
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
	joinTimeout = 10 * time.Second // for each address
	maxAnswer   = 32 << 10

	// These end the names of files beside the secret.
	seedsSuffix = ".join"  // the addresses of the inviting node
	guestSuffix = ".guest" // the key by which the inviting node knows this host
)

var errOtherKey = errors.New("another key")

// Dial opens a TCP connection.
type Dial = func(ctx context.Context, addr string) (net.Conn, error)

// Join gets the secret from the inviting node, and writes it to a file. name is that of this host, for the log and
// the list of that node. Join returns the name of the inviting node, and keeps its addresses for Seeds.
func (c *Code) Join(name, file string, dial Dial) (pool string, err error) {
	if _, err := os.Lstat(file); err == nil {
		return c.joinAgain(name, file, dial)
	}

	// Both files are written first, so that a host that cannot store the secret does not use up the invitation.
	guestKey, err := c.guestKey(file + guestSuffix)
	if err != nil {
		return "", fmt.Errorf("can't store the secret: %w", err)
	}
	if err := home.RewriteFile(file+seedsSuffix, []byte(strings.Join(c.Addrs, "\n")+"\n"), 0o600); err != nil {
		return "", fmt.Errorf("can't store the secret: %w", err)
	}

	chain, pool, err := c.redeem(name, guestKey, dial)
	if err == nil {
		err = chain.Save(file)
	}
	if err != nil {
		os.Remove(file + seedsSuffix)
		return "", err
	}
	return pool, nil
}

// guestKey returns the random key with which this host may ask again after a broken connection. Each invitation
// gets a new key, so hosts that were copied from one image do not count as one.
func (c *Code) guestKey(path string) (string, error) {
	stored, _ := os.ReadFile(path) // missing at the first attempt
	id, key, _ := strings.Cut(strings.TrimSpace(string(stored)), " ")
	if id == c.ID() && key != "" {
		return key, nil
	}

	key = rand.Text()
	return key, home.RewriteFile(path, []byte(c.ID()+" "+key+"\n"), 0o600)
}

// redeem asks the inviting node for the secret, at the first of its addresses that answers.
func (c *Code) redeem(name, guestKey string, dial Dial) (chain secret.Chain, pool string, err error) {
	client := http.Client{Timeout: joinTimeout, Transport: &http.Transport{
		DisableKeepAlives: true,
		TLSClientConfig:   &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, VerifyConnection: c.checkKey},
		DialContext:       func(ctx context.Context, _, addr string) (net.Conn, error) { return dial(ctx, addr) },
	}}
	form := url.Values{
		"key":       {string(c.Key[:])},
		"name":      {name},
		"guest_key": {guestKey},
		"id":        {hashGuestKey(guestKey)}, // for nodes that ignore guest_key
	}

	err = fmt.Errorf("can't reach the inviting host at %s; hint: open its TCP port, or invite from a host that this one can reach", strings.Join(c.Addrs, " or "))
	for _, at := range c.Addrs {
		res, failed := client.PostForm("https://"+at+Path, form)
		if failed == nil {
			chain, err = c.readAnswer(res)
			return chain, res.Header.Get(NameHeader), err
		}
		if errors.Is(failed, errOtherKey) {
			err = fmt.Errorf("the host at %s doesn't have the inviting host's key, so it may be intercepting the connection; note: nothing was sent to it", at)
		}
	}
	return nil, "", err
}

// readAnswer returns the secret in an answer, if it has the rights of the code.
func (c *Code) readAnswer(res *http.Response) (secret.Chain, error) {
	defer res.Body.Close()

	answer, err := io.ReadAll(io.LimitReader(res.Body, maxAnswer))
	if err != nil {
		return nil, fmt.Errorf("lost the connection to the inviting host (%w); hint: run the command again", err)
	}
	if res.StatusCode != http.StatusOK {
		return nil, errors.New(strings.TrimSpace(string(answer)))
	}

	chain, err := secret.ParseChain(answer)
	if err != nil {
		return nil, err
	}
	if sent := chain.Current(); !c.Grants(sent) {
		return nil, fmt.Errorf("the invitation is for %s, but the inviting host sent %s; hint: run \"scagent invite\" again on the inviting host", Rights(c.Worker), Rights(!sent.Full()))
	}
	return chain, nil
}

// Grants reports whether a secret has exactly the rights of the code.
func (c *Code) Grants(s *secret.Secret) bool { return c.Worker != s.Full() }

// Rights names what a host gets, for messages.
func Rights(worker bool) string {
	if worker {
		return "a worker token"
	}
	return "the full secret"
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
