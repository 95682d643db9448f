package secret

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// WorkerUnit is the organizational unit (OU) of a certificate that may not submit tasks.
const WorkerUnit = "scagent-worker"

// PKI holds certificates from the user's own authority, which are used instead of certificates
// derived from the secret. Gossip and beacons still need the secret. A certificate that restricts
// its key usage must allow both client and server authentication. The node's id is the hash of the
// certificate's key. The node may not submit tasks if WorkerUnit is one of the certificate's
// organizational units.
type PKI struct {
	files [3]string // paths of the authorities, the certificate and its key
	own   atomic.Pointer[certificates]
}

// Node returns the id of the node that has the certificate.
func (p *PKI) Node() string { return p.own.Load().node }

// KeyFile returns the path of the certificate's key.
func (p *PKI) KeyFile() string { return p.files[2] }

// certificates are the contents of the files of a PKI.
type certificates struct {
	read  string // the result of Modified when the files were read
	node  string // the node's id, which a reload must not change
	roots *x509.CertPool
	cert  tls.Certificate
	chain []*x509.Certificate // the parsed certificates in cert, leaf first
}

// LoadPKI reads PEM files: the trusted authorities, this node's certificate with its intermediate
// ones, and its key.
func LoadPKI(ca, cert, key string) (*PKI, error) {
	if ca == "" || cert == "" || key == "" {
		return nil, errors.New("-tls-ca, -tls-cert and -tls-key must be used together")
	}

	p := &PKI{files: [3]string{ca, cert, key}}
	c, err := p.load()
	p.own.Store(c)
	return p, err
}

// load reads the files.
func (p *PKI) load() (*certificates, error) {
	ca, cert, key := p.files[0], p.files[1], p.files[2]
	c := &certificates{read: Modified(p.files[:]...), roots: x509.NewCertPool()}

	pem, err := os.ReadFile(ca)
	if err != nil {
		return nil, fmt.Errorf("-tls-ca: %w", err)
	}
	if !c.roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("-tls-ca: %s contains no PEM certificate", ca)
	}

	st, err := os.Stat(key)
	if err != nil {
		return nil, fmt.Errorf("-tls-key: %w", err)
	}
	if err := checkAccess(key, st); err != nil {
		return nil, fmt.Errorf("-tls-key: %s: %w", key, err)
	}

	if c.cert, err = tls.LoadX509KeyPair(cert, key); err != nil {
		return nil, fmt.Errorf("-tls-cert, -tls-key: %w", err)
	}
	for _, der := range c.cert.Certificate {
		if x, err := x509.ParseCertificate(der); err == nil {
			c.chain = append(c.chain, x)
		}
	}

	peer, err := c.verify(c.chain, time.Now())
	if err != nil {
		return nil, fmt.Errorf("-tls-cert: can't verify %s against -tls-ca: %w", cert, err)
	}
	c.node = peer.Node
	return c, nil
}

// Modified returns a fingerprint of the files' modification times and sizes, which can be compared
// to detect changes.
func Modified(files ...string) string {
	var b strings.Builder
	for _, f := range files {
		if st, err := os.Stat(f); err == nil {
			fmt.Fprint(&b, st.ModTime().UnixNano(), st.Size(), " ")
		}
	}
	return b.String()
}

// Reload reads the files again if they have changed, and reports whether it loaded new
// certificates. After an error, the old certificates stay in use. Existing connections stay valid.
func (p *PKI) Reload() (bool, error) {
	if Modified(p.files[:]...) == p.own.Load().read {
		return false, nil
	}

	c, err := p.load()
	switch {
	case err != nil:
		return false, err
	case c.node != p.own.Load().node:
		return false, fmt.Errorf("-tls-cert: %s has a different key, which changes this agent's ID; hint: restart the agent to use it", p.files[1])
	}

	p.own.Store(c)
	return true, nil
}

// Ends returns the earliest expiry time in the node's certificate chain, and the time from which
// the user should be warned. The warning begins a fifth of that certificate's lifetime before it
// expires, or a week before if that is shorter.
func (p *PKI) Ends() (end, warn time.Time) {
	for _, c := range p.own.Load().chain {
		if end.IsZero() || c.NotAfter.Before(end) {
			notice := min(c.NotAfter.Sub(c.NotBefore)/5, 7*24*time.Hour)
			end = c.NotAfter
			warn = end.Add(-notice)
		}
	}
	return end, warn
}

// verify checks that a certificate chain, leaf first, is valid at the given time, and returns the
// node that it identifies.
func (p *certificates) verify(chain []*x509.Certificate, at time.Time) (Peer, error) {
	leaf := chain[0]
	between := x509.NewCertPool()
	for _, c := range chain[1:] {
		between.AddCert(c)
	}

	for _, use := range []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth} {
		_, err := leaf.Verify(x509.VerifyOptions{
			Roots:         p.roots,
			Intermediates: between,
			KeyUsages:     []x509.ExtKeyUsage{use},
			CurrentTime:   at,
		})

		var expired x509.CertificateInvalidError
		if errors.As(err, &expired) && expired.Reason == x509.Expired {
			c := expired.Cert
			return Peer{}, fmt.Errorf("the certificate of %s is valid from %s to %s: %w", c.Subject, c.NotBefore.Format(time.RFC3339), c.NotAfter.Format(time.RFC3339), err)
		}
		if err != nil {
			return Peer{}, err
		}
	}

	node, err := NodeID(leaf.PublicKey)
	return Peer{Node: node, Submit: !slices.Contains(leaf.Subject.OrganizationalUnit, WorkerUnit)}, err
}
