package client

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/home"
)

func badAddr(addr, why string) error {
	return fmt.Errorf("invalid agent address %q: %s; hint: use unix:///path or http://127.0.0.1:PORT", addr, why)
}

// parseURL parses the URL of an agent on this host. tcp is the address to dial. Errors do not
// repeat parts of the URL that may be secret.
func parseURL(addr string) (u *url.URL, tcp netip.AddrPort, err error) {
	u, err = url.Parse(addr)
	switch {
	case err != nil && strings.ContainsAny(addr, "@?#"):
		err = errors.New("invalid agent address: not a URL; hint: use unix:///path or http://127.0.0.1:PORT")
	case err != nil:
		err = badAddr(addr, "it's malformed")
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		err = fmt.Errorf("invalid agent address %s://%s: it must contain only a host and a port; hint: use http://127.0.0.1:PORT, and if you need to pass a token, set %s to its file",
			u.Scheme, u.Host, tokenFileVariable)
	case u.Scheme == "https":
		err = badAddr(addr, "the local API doesn't support https")
	case u.Scheme != "http" || u.Host == "":
		err = badAddr(addr, "not the URL of a socket or a TCP port")
	case u.Path != "" && u.Path != "/":
		err = badAddr(addr, "it must contain only a host and a port")
	case u.Port() == "" || u.Port() == "0":
		err = badAddr(addr, "the port is missing")
	}
	if err != nil {
		return nil, tcp, err
	}

	tcp, err = api.ParseTCP(u.Host)
	if errors.Is(err, api.ErrNotLoopback) {
		err = fmt.Errorf("agent address %q isn't on this host, and the API token must not cross the network; hint: run the command on that host; hint: or set %s, and forward a port with: ssh -L PORT:127.0.0.1:PORT HOST", addr, tokenFileVariable)
	} else if err != nil {
		err = badAddr(addr, "it's malformed")
	}
	return u, tcp, err
}

// tokenFileVariable is the environment variable with the path of the token file for an agent over
// TCP. There is no flag for the token, because every user of the host can see command-line
// arguments.
const tokenFileVariable = "SCAGENT_TOKEN_FILE"

// token authenticates requests over TCP.
type token struct {
	text   string
	source string // the file that it was read from
	why    error  // why text is empty
}

// findToken returns the token for the agent at a loopback address. It also returns the address that
// the agent really listens on, because localhost can be IPv4 or IPv6.
//
// It reads the file named by tokenFileVariable if that is set. Otherwise it uses the token file of
// a running agent of this user or of root that has this address. Because that agent occupies the
// port, no other program can receive the token.
func findToken(host string, tcp netip.AddrPort) (token, netip.AddrPort, error) {
	if path := os.Getenv(tokenFileVariable); path != "" {
		text, err := home.ReadToken(path)
		if err != nil {
			return token{}, tcp, fmt.Errorf("%s: %w", tokenFileVariable, err)
		}
		return token{text: text, source: path}, tcp, nil
	}

	urls := []string{"http://" + tcp.String()}
	if strings.EqualFold(host, "localhost") {
		urls = append(urls, fmt.Sprintf("http://[::1]:%d", tcp.Port()))
	}

	a, err := home.FindHTTP(urls...)
	if errors.Is(err, home.ErrNoAgent) {
		return token{why: fmt.Errorf("neither your agents nor root's use this address; hint: set %s to the file that contains the token", tokenFileVariable)}, tcp, nil
	}
	if err != nil {
		return token{}, tcp, err
	}

	if tcp, err = netip.ParseAddrPort(strings.TrimPrefix(a.HTTP, "http://")); err != nil {
		return token{}, tcp, err
	}

	text, err := home.ReadToken(a.TokenFile)
	if errors.Is(err, os.ErrPermission) {
		err = fmt.Errorf("only the agent's user can read %s; hint: use -addr unix://%s, or set %s to a file that contains the token", a.TokenFile, a.Socket, tokenFileVariable)
	}
	return token{text: text, source: a.TokenFile, why: err}, tcp, nil
}
