package secret

import (
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Removal describes a new secret that only the listed nodes get. It contains no secret.
type Removal struct {
	Maker   string   `json:"maker"`   // the id of the node that made it
	Removed []string `json:"removed"` // ids
	Heirs   []Heir   `json:"heirs"`   // the nodes that get the new secret
	Digest  []byte   `json:"digest"`  // SHA-256 of the worker token of the new secret
	Bases   []Base   `json:"bases"`   // the secrets that it replaces

	// Signatures has one signature for each base, by its key ca/master. They prevent that the holder of a worker
	// token makes or changes a removal. They do not prove that the maker still belongs to the pool.
	Signatures [][]byte `json:"signatures,omitempty"`
}

// Heir is a node that gets the secret of a Removal.
type Heir struct {
	Node      string `json:"node"`
	TokenOnly bool   `json:"token_only,omitempty"` // it had a worker token when the removal was made
}

// Base has the public keys of a secret that a Removal replaces.
type Base struct {
	Cluster string    `json:"cluster"`
	Master  []byte    `json:"master"`
	Worker  []byte    `json:"worker"`
	Until   time.Time `json:"until,omitzero"` // as in Entry
}

func (b *Base) expired(now time.Time) bool { return Entry{Until: b.Until}.expired(now) }

// Remove returns a new secret, and the signed removal that hands it to the heirs. c has the accepted secrets.
func (c Chain) Remove(maker string, removed []string, heirs []Heir) (*Removal, *Secret, error) {
	next := New()
	r := &Removal{Maker: maker, Removed: removed, Heirs: heirs, Digest: next.digest()}
	for _, e := range c {
		if !e.Secret.Full() {
			return nil, nil, errors.New("a worker token can't remove hosts; hint: run this on a host that has the full secret")
		}
		r.Bases = append(r.Bases, Base{
			Cluster: e.Secret.Cluster(),
			Master:  e.Secret.masterPub,
			Worker:  e.Secret.workerKey.Public().(ed25519.PublicKey),
			Until:   e.Until.UTC(),
		})
	}

	text := r.signedText()
	for _, e := range c {
		r.Signatures = append(r.Signatures, ed25519.Sign(e.Secret.masterKey, text))
	}
	return r, next, nil
}

// digest is the same for a secret and its token, and covers all keys of the token.
func (s *Secret) digest() []byte {
	sum := sha256.Sum256([]byte(s.Token().Text()))
	return sum[:]
}

func (r *Removal) signedText() []byte {
	unsigned := *r
	unsigned.Signatures = nil
	b, _ := json.Marshal(unsigned) // fails only for years that JSON cannot have delivered
	return append([]byte("scagent/v1 removal\n"), b...)
}

// ID is the same for equal removals.
func (r *Removal) ID() string { return fmt.Sprintf("%x", sha256.Sum256(r.signedText())) }

// Introduces reports whether s is the new secret, or its token.
func (r *Removal) Introduces(s *Secret) bool { return slices.Equal(r.Digest, s.digest()) }

// SignedBy reports whether one of the secrets has signed the removal.
func (r *Removal) SignedBy(c Chain) bool {
	if len(r.Signatures) != len(r.Bases) || len(r.Bases) > maxLines {
		return false
	}

	text := r.signedText()
	for i, b := range r.Bases {
		for _, e := range c {
			if e.Secret.Cluster() == b.Cluster && ed25519.Verify(e.Secret.masterPub, text, r.Signatures[i]) {
				return true
			}
		}
	}
	return false
}

// SignedByBaseOf reports whether a secret that a trusted removal replaces has signed r too. It needs only the public
// keys, so it works after the node has forgotten that secret.
func (r *Removal) SignedByBaseOf(trusted *Removal) bool {
	if len(r.Signatures) != len(r.Bases) || len(r.Bases) > maxLines {
		return false
	}

	text := r.signedText()
	for i, b := range r.Bases {
		for _, known := range trusted.Bases {
			hasKey := known.Cluster == b.Cluster && len(known.Master) == ed25519.PublicKeySize
			if hasKey && ed25519.Verify(known.Master, text, r.Signatures[i]) {
				return true
			}
		}
	}
	return false
}

// Replaces reports whether the holders of s can still claim the new secret.
func (r *Removal) Replaces(s *Secret, now time.Time) bool {
	return slices.ContainsFunc(r.Bases, func(b Base) bool { return b.Cluster == s.Cluster() && !b.expired(now) })
}

// Heir returns the entry of a node.
func (r *Removal) Heir(node string) (Heir, bool) {
	i := slices.IndexFunc(r.Heirs, func(h Heir) bool { return h.Node == node })
	if i < 0 {
		return Heir{}, false
	}
	return r.Heirs[i], true
}

// Claims prove that a node has some secrets or tokens. They are signatures, by the public id of the secret.
type Claims map[string][]byte

func claimText(node string) []byte { return []byte("scagent/v1 claim\n" + node) }

// Claims returns the claims of a node that has the chain.
func (c Chain) Claims(node string) Claims {
	claims := Claims{}
	for _, e := range c {
		_, key := e.Secret.issuer()
		claims[e.Secret.Cluster()] = ed25519.Sign(key, claimText(node))
	}
	return claims
}

// Share returns what a node gets of next, the new secret: all of it, the token, or nil. The caller must have checked
// that the node holds its key, because the removed hosts can make claims for any node.
func (r *Removal) Share(next *Secret, node string, claims Claims, now time.Time) *Secret {
	heir, ok := r.Heir(node)
	if !ok {
		return nil
	}

	var share *Secret
	for _, b := range r.Bases {
		signedWith := func(key []byte) bool {
			return len(key) == ed25519.PublicKeySize && ed25519.Verify(key, claimText(node), claims[b.Cluster])
		}
		switch {
		case b.expired(now):
		case signedWith(b.Master) && !heir.TokenOnly:
			return next
		case signedWith(b.Master), signedWith(b.Worker):
			share = next.Token()
		}
	}
	return share
}

// Reset replaces all secrets by s. The keyring forgets the others, so no chain that follows from them can be merged.
func (k *Keyring) Reset(s *Secret) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.set(Chain{{Secret: s}}, s, time.Time{})
}

// keyOnlyName is the server name of connections on which the nodes prove only their own keys. Nodes without a common
// secret exchange removals on them.
const keyOnlyName = "removal.scagent"

// IsKeyOnly reports whether the client of a connection has used KeyOnlyClient. Its certificate was not verified.
func IsKeyOnly(cs *tls.ConnectionState) bool { return cs != nil && cs.ServerName == keyOnlyName }

// KeyHolder returns the id of the node whose key the other side has proved, whatever secret it has.
func KeyHolder(cs *tls.ConnectionState) (string, error) {
	if cs == nil || len(cs.PeerCertificates) == 0 {
		return "", errors.New("it has no certificate")
	}
	return NodeID(cs.PeerCertificates[0].PublicKey)
}

// KeyOnlyClient returns the configuration of an HTTP client that accepts only the holder of a node's key, whatever
// secret that node has.
func (k *Keyring) KeyOnlyClient(node string) *tls.Config {
	c := newConfig("http/1.1")
	c.ServerName = keyOnlyName
	c.Certificates = []tls.Certificate{*k.certificate(k.current(), 0)}
	c.InsecureSkipVerify = true // VerifyConnection checks the key
	c.VerifyConnection = func(cs tls.ConnectionState) error {
		holder, err := KeyHolder(&cs)
		if err == nil && holder != node {
			return fmt.Errorf("reached agent %s instead of %s", holder, node)
		}
		return err
	}
	return c
}

// keyOnlyServer returns the configuration for a client of KeyOnlyClient. It allows only HTTP, whose routes call
// PeerOfTLS for each request.
func (k *Keyring) keyOnlyServer() *tls.Config {
	c := newConfig("http/1.1")
	c.Certificates = []tls.Certificate{*k.certificate(k.current(), 0)}
	c.ClientAuth = tls.RequireAnyClientCert
	return c
}
