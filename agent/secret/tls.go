package secret

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// maxNamed is the maximum number of secrets whose ids a client lists in the TLS server name. The
// limit exists because a DNS name has at most 253 characters.
const maxNamed = 6

// serverName returns the server name that a client sends. It consists of the public ids of the
// client's secrets, by which the server chooses a certificate that the client can verify.
func (c Chain) serverName() string {
	var b strings.Builder
	for _, e := range c[:min(len(c), maxNamed)] {
		b.WriteString(e.Secret.Cluster() + ".")
	}
	return b.String() + "scagent"
}

// newConfig returns the settings that servers and clients have in common.
func newConfig(protocols ...string) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true, NextProtos: protocols}
}

// Server returns the TLS configuration for this node's server. Connections for gossip and tasks,
// that is, all protocols but http/1.1, require a client certificate. HTTP clients may come without
// one, and CheckRequest can then authenticate their requests.
func (k *Keyring) Server(protocols ...string) *tls.Config {
	outer := newConfig(protocols...)
	outer.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if hello.ServerName == keyOnlyName && k.pki == nil && slices.Equal(hello.SupportedProtos, []string{"http/1.1"}) {
			return k.keyOnlyServer(), nil
		}

		st := k.current()
		cert, err := k.certFor(st, hello)
		if err != nil {
			return nil, err
		}

		c := newConfig(protocols...)
		c.Certificates = []tls.Certificate{*cert}
		c.ClientCAs = k.authorities(st)
		c.ClientAuth = tls.RequireAnyClientCert
		if len(hello.SupportedProtos) == 0 || slices.Contains(hello.SupportedProtos, "http/1.1") {
			c.ClientAuth = tls.RequestClientCert
			c.NextProtos = []string{"http/1.1"} // the only protocol that is allowed without a certificate
		}

		c.VerifyConnection = func(cs tls.ConnectionState) error {
			if len(cs.PeerCertificates) == 0 {
				return nil // an HTTP client
			}
			_, err := k.verify(cs)
			return err
		}
		return c, nil
	}
	return outer
}

// certFor returns the certificate to present to a client. A node lists its secrets in the server
// name, and gets the certificate for the newest of them that this node accepts. Any other client,
// such as curl, gets the current secret's certificate, with the host names or addresses that it
// will check.
func (k *Keyring) certFor(st *state, hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	named := strings.Split(strings.ToLower(hello.ServerName), ".")
	for i, e := range st.chain {
		if slices.Contains(named, e.Secret.Cluster()) {
			return k.certificate(st, i), nil
		}
	}

	hosts := k.hostsFor(hello)
	if k.pki != nil || len(hosts) == 0 {
		return k.certificate(st, 0), nil
	}
	return st.chain.Current().certificate(k.key, hosts)
}

// AnyName is a wildcard for Config.Hosts: each client gets a certificate for whatever name it asks
// for. Trackers need this, because they can't know the names by which others reach them. The
// certificate reveals no name, and it is no weaker as a proof, because every holder of the secret
// could issue it anyway.
const AnyName = "*"

// hostsFor returns the names and addresses to put into the certificate for a client. A client that
// asks for one of this node's names gets that name. A client that connects by address sends no name
// in TLS, so it gets the address that it reached, and the addresses in Config.Hosts.
func (k *Keyring) hostsFor(hello *tls.ClientHelloInfo) (hosts []string) {
	if hello.ServerName == "" {
		if at, err := netip.ParseAddrPort(hello.Conn.LocalAddr().String()); err == nil {
			hosts = append(hosts, at.Addr().Unmap().WithZone("").String())
		}
	}

	for _, h := range k.hosts {
		_, err := netip.ParseAddr(h)
		isAddr := err == nil
		if isAddr && hello.ServerName == "" || strings.EqualFold(h, hello.ServerName) {
			hosts = append(hosts, h)
		}
	}

	if len(hosts) == 0 && slices.Contains(k.hosts, AnyName) && isDNSName(hello.ServerName) {
		hosts = append(hosts, hello.ServerName)
	}
	return hosts
}

// authorities returns the authorities whose certificates a client may use.
func (k *Keyring) authorities(st *state) *x509.CertPool {
	if k.pki != nil {
		return k.pki.own.Load().roots
	}
	return st.roots
}

// Client returns the configuration of a client that speaks protocol to the node with the id, or to
// any node of the cluster if the id is empty.
func (k *Keyring) Client(protocol, node string) *tls.Config {
	st := k.current()
	c := newConfig(protocol)
	c.ServerName = st.chain.serverName()

	c.GetClientCertificate = func(info *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		accepted := slices.IndexFunc(st.chain, func(e Entry) bool {
			a, _ := e.Secret.issuer()
			return slices.ContainsFunc(info.AcceptableCAs, a.isNamed)
		})
		return k.certificate(st, max(0, accepted)), nil // if none matches, the server rejects this one and says why
	}

	// The key identifies the server, not its name. Therefore VerifyConnection replaces the standard
	// verification.
	c.InsecureSkipVerify = true
	c.VerifyConnection = func(cs tls.ConnectionState) error {
		peer, err := k.verify(cs)
		if err == nil && node != "" && peer.Node != node {
			err = fmt.Errorf("reached agent %s instead of %s", peer.Node, node)
		}
		return err
	}
	return c
}

// verify checks the certificates of the other side.
func (k *Keyring) verify(cs tls.ConnectionState) (Peer, error) {
	if len(cs.PeerCertificates) == 0 {
		return Peer{}, errors.New("it has no certificate")
	}

	if k.pki != nil {
		at := k.now()
		for _, c := range cs.PeerCertificates {
			if cs.HandshakeComplete && c.NotAfter.Before(at) { // it was valid at the handshake
				at = c.NotAfter
			}
		}
		return k.pki.own.Load().verify(cs.PeerCertificates, at)
	}

	for _, e := range k.current().chain {
		peer, err := e.Secret.verify(cs.PeerCertificates[0])
		if !errors.Is(err, ErrStranger) {
			return peer, err
		}
	}

	if uris := cs.PeerCertificates[0].URIs; len(uris) != 1 || uris[0].Scheme != "scagent" {
		return Peer{}, errors.New("its certificate doesn't come from a secret")
	}
	return Peer{}, ErrStranger
}

// PeerOf returns the node at the other end of a connection that Server or Client configured. It
// rejects the node if its secret has expired since the handshake.
func (k *Keyring) PeerOf(c net.Conn) (Peer, error) {
	t, ok := c.(interface{ ConnectionState() tls.ConnectionState })
	if !ok {
		return Peer{}, errNotTLS
	}
	return k.verify(t.ConnectionState())
}

// PeerOfTLS returns the node at the other end of an HTTP request, given the request's TLS field.
// Like PeerOf, it rejects a node whose secret has expired since the handshake.
func (k *Keyring) PeerOfTLS(cs *tls.ConnectionState) (Peer, error) {
	if cs == nil {
		return Peer{}, errNotTLS
	}
	return k.verify(*cs)
}

var errNotTLS = errors.New("the connection is not TLS")
