package secret

import (
	"bytes"
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"time"
)

// Roles in a certificate.
const (
	roleMaster = "master" // may submit tasks
	roleWorker = "worker" // may not submit tasks
)

// Certificates are valid practically forever, so that clocks need not be right. They are revoked by
// replacing the secret.
var (
	notBefore = time.Date(1970, 1, 1, 0, 0, 0, 0, time.UTC)
	notAfter  = time.Date(2120, 1, 1, 0, 0, 0, 0, time.UTC)
)

// NodeID returns the id of the node whose public key is pub. The id is the first 26 characters of a
// SHA-256 hash in base32. The hash covers the 32 bytes of an Ed25519 key, or the PKIX encoding of
// any other key.
func NodeID(pub crypto.PublicKey) (string, error) {
	b, ok := pub.(ed25519.PublicKey)
	if !ok {
		der, err := x509.MarshalPKIXPublicKey(pub)
		if err != nil {
			return "", fmt.Errorf("node id: %w", err)
		}
		b = der
	}

	sum := sha256.Sum256(b)
	return Base32.EncodeToString(sum[:])[:26], nil
}

// Peer is the node that a certificate identifies.
type Peer struct {
	Node   string // id
	Submit bool   // whether it may submit tasks, and read the secret
}

// authority is a key that certifies nodes in one role.
type authority struct {
	role string
	cert *x509.Certificate // only the fields needed to verify and issue; Root builds a complete certificate
}

// Indexes in the result of makeAuthorities.
const (
	masterAuthority = iota
	workerAuthority
)

// makeAuthorities returns the secret's two certificate authorities, for masters and for workers.
func (s *Secret) makeAuthorities() [2]authority {
	of := func(role string, pub ed25519.PublicKey) authority {
		subject := pkix.Name{CommonName: "scagent " + role + " " + s.Cluster()}
		raw, err := asn1.Marshal(subject.ToRDNSequence())
		if err != nil {
			panic(err) // only for text that is not ASCII
		}

		key := sha256.Sum256(pub) // the same id that x509.CreateCertificate gives a root without one
		return authority{role, &x509.Certificate{
			Raw:                   append([]byte(role), pub...), // certificate pools compare this field
			Version:               3,
			Subject:               subject,
			RawSubject:            raw,
			PublicKey:             pub,
			PublicKeyAlgorithm:    x509.Ed25519,
			SubjectKeyId:          key[:20],
			BasicConstraintsValid: true,
			IsCA:                  true,
			KeyUsage:              x509.KeyUsageCertSign,
		}}
	}

	return [2]authority{
		masterAuthority: of(roleMaster, s.masterPub),
		workerAuthority: of(roleWorker, s.workerKey.Public().(ed25519.PublicKey)),
	}
}

// issuer returns the authority that issues certificates for holders of s, and its private key. It
// is the master authority for a full secret, and the worker authority for a token.
func (s *Secret) issuer() (authority, ed25519.PrivateKey) {
	if s.Full() {
		return s.authorities()[masterAuthority], s.masterKey
	}
	return s.authorities()[workerAuthority], s.workerKey
}

// Root returns the root certificate in DER, which is the same at each call. Other programs, such as
// curl, use it to check the certificates of nodes that may submit.
func (s *Secret) Root() ([]byte, error) {
	if !s.Full() {
		return nil, errors.New("a worker token can't create the root certificate; hint: get it from a host that has the full secret")
	}

	a, key := s.issuer()
	t := *a.cert
	t.SerialNumber = big.NewInt(1)
	t.NotBefore = notBefore
	t.NotAfter = notAfter
	return x509.CreateCertificate(rand.Reader, &t, &t, s.masterPub, key)
}

// certificate issues a certificate for the node that owns key. hosts lists the names and addresses
// to include, for programs that check them, such as curl.
func (s *Secret) certificate(key ed25519.PrivateKey, hosts []string) (*tls.Certificate, error) {
	pub := key.Public().(ed25519.PublicKey)
	node, _ := NodeID(pub) // never fails for Ed25519
	a, issuer := s.issuer()

	serial := sha256.Sum256(append(pub, s.cluster[:]...))
	t := &x509.Certificate{
		SerialNumber:          new(big.Int).SetBytes(serial[:16]),
		Subject:               pkix.Name{CommonName: "scagent node " + node},
		NotBefore:             notBefore,
		NotAfter:              notAfter,
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
		BasicConstraintsValid: true,
		URIs:                  []*url.URL{nodeURI(s.Cluster(), a.role, node)},
	}

	for _, h := range hosts {
		if a, err := netip.ParseAddr(h); err == nil {
			t.IPAddresses = append(t.IPAddresses, net.IP(a.AsSlice()))
		} else if isDNSName(h) {
			t.DNSNames = append(t.DNSNames, h)
		}
	}

	der, err := x509.CreateCertificate(rand.Reader, t, a.cert, pub, issuer)
	if err != nil {
		return nil, fmt.Errorf("issue this host's certificate: %w", err)
	}
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, nil
}

// nodeURI returns the URI that identifies a node in its certificate.
func nodeURI(cluster, role, node string) *url.URL {
	return &url.URL{Scheme: "scagent", Host: cluster, Path: "/" + role + "/" + node}
}

// isDNSName reports whether x509 accepts a name without a change.
func isDNSName(s string) bool {
	return s != "" && len(s) <= 253 && strings.Trim(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-.") == ""
}

// ErrStranger means that the other side of a connection has none of the accepted secrets.
var ErrStranger = errors.New("its certificate was issued with a different secret")

// maxVerified is how many verified certificates a secret caches.
const maxVerified = 2048

// verify returns the node that leaf identifies, or an error unless one of the secret's authorities
// issued leaf. It is called for every request on a connection, so it caches valid certificates to
// check their signatures only once.
func (s *Secret) verify(leaf *x509.Certificate) (Peer, error) {
	key := sha256.Sum256(leaf.Raw)
	if peer, ok := s.verified.Get(key); ok {
		return peer, nil
	}

	peer, err := s.checkIssuer(leaf)
	if err == nil {
		s.verified.Add(key, peer)
	}
	return peer, err
}

func (s *Secret) checkIssuer(leaf *x509.Certificate) (Peer, error) {
	node, err := NodeID(leaf.PublicKey)
	if err != nil {
		return Peer{}, err
	}

	for _, a := range s.authorities() {
		if leaf.CheckSignatureFrom(a.cert) != nil {
			continue
		}

		want := nodeURI(s.Cluster(), a.role, node).String()
		if len(leaf.URIs) != 1 || leaf.URIs[0].String() != want || leaf.IsCA {
			return Peer{}, errors.New("its certificate doesn't match its ID")
		}
		return Peer{Node: node, Submit: a.role == roleMaster}, nil
	}
	return Peer{}, ErrStranger
}

// isNamed reports whether raw, one of the acceptable CA names that a server sent, is the name of
// this authority.
func (a authority) isNamed(raw []byte) bool { return bytes.Equal(a.cert.RawSubject, raw) }
