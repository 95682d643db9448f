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

	// These suffixes are appended to the secret file's path to name the files next to it.
	seedsSuffix = ".join"  // the addresses of the inviting node
	guestSuffix = ".guest" // the key by which the inviting node knows this host
)

var errOtherKey = errors.New("another key")

// Dial opens a TCP connection.
type Dial = func(ctx context.Context, addr string) (net.Conn, error)

// Join fetches the secret from the inviting node, and writes it to file. name is this host's name,
// which the inviting node shows in its log and its list of invitations. Join returns the inviting
// node's name, and stores that node's addresses next to the file, where Seeds finds them.
func (c *Code) Join(name, file string, dial Dial) (pool string, err error) {
	if _, err := os.Lstat(file); err == nil {
		return c.joinAgain(name, file, dial)
	}

	// Write the two companion files first, so that a host that can't store the secret doesn't use
	// up the invitation.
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

// guestKey returns the random key that identifies this host to the inviting node, so that it can
// ask again after a broken connection. The key is stored at path. Each invitation gets a new key,
// so that hosts cloned from one image aren't mistaken for the same host.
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

// readAnswer parses the secret in the inviting node's response. It returns an error if the secret
// doesn't grant exactly the rights that the code promises.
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

// Grants reports whether s is the kind of secret that the code promises: a worker token if c.Worker
// is set, and otherwise the full secret.
func (c *Code) Grants(s *secret.Secret) bool { return c.Worker != s.Full() }

// Rights describes what an invited host gets, for use in messages.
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

// Seeds returns the addresses in join, followed by the inviting node's addresses if the secret in
// file came from an invitation.
func Seeds(join []string, file string) []string {
	if file == "" {
		return join
	}
	b, _ := os.ReadFile(file + seedsSuffix) // missing unless the secret came from an invitation
	return slices.Concat(join, strings.Fields(string(b)))
}
