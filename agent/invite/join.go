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
	"github.com/scagent/scagent/membership/beacon"
)

const (
	joinTimeout = 10 * time.Second // for each address
	maxAnswer   = 32 << 10

	// These suffixes are appended to the secret file's path to name the files next to it.
	seedsSuffix = ".join"  // the names and addresses of the inviting node
	guestSuffix = ".guest" // the key by which the inviting node knows this host
)

// copyFromInviter is the remedy if no connection to the inviting host is possible. That is so for a
// rebuilt tracker, whose pool may have no other host that accepts connections.
const copyFromInviter = "; hint: if it is behind NAT, stop the agent here, and copy the pool's secret file to this host instead"

var errOtherKey = errors.New("another key")

// Dial opens a TCP connection.
type Dial = func(ctx context.Context, addr string) (net.Conn, error)

// RetryError is a failure that may pass, because the inviting host wasn't found or didn't answer.
type RetryError struct{ error }

// Guest is a host that joins a pool by invitation.
type Guest struct {
	Name string // which the inviting node shows in its log and its list of invitations
	File string // the secret file, which may be missing
	Dial Dial

	// IsUnasked makes secret.IsUnasked true for the new secret. A secret that replaces an unasked one
	// is always unasked.
	IsUnasked bool

	// LAN is the network on which Find listens for inviting nodes, or nil to use no multicast.
	// Interfaces is as in beacon.Config.
	LAN        beacon.Network
	Interfaces []string
}

// Join fetches the secret from the inviting node, and writes it to g.File, which must be missing or
// replaceable unless this invitation has written it. It returns the inviting node's name, and stores
// that node's addresses next to the file, where Seeds finds them. The host names that Find was given
// are stored too, because they still lead to the node after it has moved.
func (g *Guest) Join(ctx context.Context, c *Code) (pool string, err error) {
	if secret.CheckReplaceable(g.File) != nil {
		return g.joinAgain(ctx, c)
	}

	// Write the two companion files first, so that a host that can't store the secret doesn't use
	// up the invitation.
	guestKey, err := c.guestKey(g.File + guestSuffix)
	if err != nil {
		return "", fmt.Errorf("can't store the secret: %w", err)
	}
	seeds := strings.Join(slices.Concat(c.names, c.Addrs), "\n") + "\n"
	if err := home.RewriteFile(g.File+seedsSuffix, []byte(seeds), 0o600); err != nil {
		return "", fmt.Errorf("can't store the secret: %w", err)
	}

	chain, pool, err := g.redeem(ctx, c, guestKey)
	if err == nil {
		err = g.save(chain)
	}
	if err != nil {
		os.Remove(g.File + seedsSuffix)
		return "", err
	}
	return pool, nil
}

// save stores the pool's secrets. The file may have got them meanwhile, as when it is shared with the
// inviting host.
func (g *Guest) save(chain secret.Chain) error {
	err := secret.Replace(g.File, chain, g.IsUnasked || secret.IsUnasked(g.File))
	if !errors.Is(err, secret.ErrShared) {
		return err
	}

	if stored, err := secret.Load(g.File); err == nil && chain.Has(stored.Current()) {
		return nil
	}
	return AlreadyShared(g.File)
}

// AlreadyShared returns the error for a host whose secret in file an invitation may not replace.
func AlreadyShared(file string) error {
	return fmt.Errorf(`%w, in %s; hint: to add the other host to this pool, run "scagent invite" here instead`+
		"; hint: if that host can't reach this one, stop its agent, and copy that file over its secret file"+
		"; hint: to leave this pool for good, stop the agent, move that file away, and run: scagent join -code CODE", secret.ErrShared, file)
}

// ErrKeeper is the error for a host that can't change pools, because it is the keeper of its own.
var ErrKeeper = errors.New("this host is a keeper, so joining another pool would give that pool a second set of keepers" +
	"; hint: end the keepers first with: scagent keep -none")

// client returns an HTTP client that makes one connection for each request, and follows no redirects.
func (g *Guest) client(timeout time.Duration, config *tls.Config) *http.Client {
	config.MinVersion = tls.VersionTLS13
	return &http.Client{
		Timeout:       timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DisableKeepAlives:      true,
			DisableCompression:     true,
			MaxResponseHeaderBytes: maxAnswer,
			TLSClientConfig:        config,
			DialContext:            func(ctx context.Context, _, addr string) (net.Conn, error) { return g.Dial(ctx, addr) },
		},
	}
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
func (g *Guest) redeem(ctx context.Context, c *Code, guestKey string) (chain secret.Chain, pool string, err error) {
	client := g.client(joinTimeout, &tls.Config{InsecureSkipVerify: true, VerifyConnection: c.checkKey})
	form := url.Values{
		"key":       {string(c.Key[:])},
		"name":      {g.Name},
		"guest_key": {guestKey},
	}

	err = fmt.Errorf("can't reach the inviting host at %s; hint: open its TCP port, or invite from a host that this one can reach"+copyFromInviter, strings.Join(c.Addrs, " or "))
	for _, at := range c.Addrs {
		req, failed := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+at+Path, strings.NewReader(form.Encode()))
		if failed != nil {
			continue
		}
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")

		res, failed := client.Do(req)
		if failed == nil {
			chain, err = c.readAnswer(res)
			return chain, res.Header.Get(NameHeader), err
		}
		if errors.Is(failed, errOtherKey) {
			err = fmt.Errorf("the host at %s doesn't have the inviting host's key, so it may be intercepting the connection; note: nothing was sent to it", at)
		}
	}
	return nil, "", &RetryError{err}
}

// readAnswer parses the secret in the inviting node's response. It returns an error if the secret
// doesn't grant exactly the rights that the code promises.
func (c *Code) readAnswer(res *http.Response) (secret.Chain, error) {
	defer res.Body.Close()

	answer, err := io.ReadAll(io.LimitReader(res.Body, maxAnswer))
	if err != nil {
		return nil, &RetryError{fmt.Errorf("lost the connection to the inviting host (%w); hint: run the command again", err)}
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
