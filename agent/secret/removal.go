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

// Removal is the signed record of removing hosts from a pool, which replaces the secret with a new
// one that only the listed nodes get. The record itself contains no secret.
type Removal struct {
	Maker   string   `json:"maker"`   // the id of the node that made it
	Removed []string `json:"removed"` // the ids of the removed nodes
	Heirs   []Heir   `json:"heirs"`   // the nodes that get the new secret
	Digest  []byte   `json:"digest"`  // SHA-256 of the worker token of the new secret
	Bases   []Base   `json:"bases"`   // the secrets that it replaces

	// Signatures contains one signature for each of Bases, made with that secret's ca/master key.
	// They keep the holder of a worker token from creating or changing a removal. They don't prove
	// that the maker still belongs to the pool.
	Signatures [][]byte `json:"signatures,omitempty"`
}

// Heir is a node that gets the secret of a Removal.
type Heir struct {
	Node      string `json:"node"`
	TokenOnly bool   `json:"token_only,omitempty"` // it had a worker token when the removal was made
}

// Base contains the public keys of a secret that a Removal replaces.
type Base struct {
	Cluster string    `json:"cluster"`
	Master  []byte    `json:"master"`
	Worker  []byte    `json:"worker"`
	Until   time.Time `json:"until,omitzero"` // when it expires; zero for the current secret
}

func (b *Base) expired(now time.Time) bool { return Entry{Until: b.Until}.expired(now) }

// Remove generates a new secret, and a signed removal that grants it to the heirs. c must be the
// accepted secrets. Remove fails if any of them is a worker token.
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

// digest returns the SHA-256 of s's worker token. It is the same for a secret and its token, and
// covers all keys in the token.
func (s *Secret) digest() []byte {
	sum := sha256.Sum256([]byte(s.Token().Text()))
	return sum[:]
}

func (r *Removal) signedText() []byte {
	unsigned := *r
	unsigned.Signatures = nil
	b, _ := json.Marshal(unsigned) // fails only for years that can't have come from JSON
	return append([]byte("scagent/v1 removal\n"), b...)
}

// ID returns a hash of the removal's contents, which is the same for equal removals.
func (r *Removal) ID() string { return fmt.Sprintf("%x", sha256.Sum256(r.signedText())) }

// Introduces reports whether s is the removal's new secret, or that secret's token.
func (r *Removal) Introduces(s *Secret) bool { return slices.Equal(r.Digest, s.digest()) }

// SignedBy reports whether one of the secrets in c has signed the removal.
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

// SignedByBaseOf reports whether r was signed by one of the secrets in trusted.Bases, which an
// already trusted removal replaces. It uses only their public keys, so it works after the node has
// forgotten these secrets.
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

// Replaces reports whether s is one of the secrets that the removal replaces, and hasn't expired.
// Only then can an heir use s to claim the new secret.
func (r *Removal) Replaces(s *Secret, now time.Time) bool {
	return slices.ContainsFunc(r.Bases, func(b Base) bool { return b.Cluster == s.Cluster() && !b.expired(now) })
}

// Heir returns the entry for node in r.Heirs, or false if the node doesn't get the new secret.
func (r *Removal) Heir(node string) (Heir, bool) {
	i := slices.IndexFunc(r.Heirs, func(h Heir) bool { return h.Node == node })
	if i < 0 {
		return Heir{}, false
	}
	return r.Heirs[i], true
}

// Claims prove which secrets or tokens a node has. They map each secret's public id to a signature
// made with that secret.
type Claims map[string][]byte

func claimText(node string) []byte { return []byte("scagent/v1 claim\n" + node) }

// Claims returns the proofs that node has the secrets in c.
func (c Chain) Claims(node string) Claims {
	claims := Claims{}
	for _, e := range c {
		_, key := e.Secret.issuer()
		claims[e.Secret.Cluster()] = ed25519.Sign(key, claimText(node))
	}
	return claims
}

// Share decides what a node gets of the new secret next: the full secret, its worker token, or nil.
// The caller must have verified that the peer really holds the node's key, because removed hosts
// can make claims for any node.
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

// Reset replaces all secrets with c. The keyring forgets the old secrets, so no chain that descends
// from them can be merged.
func (k *Keyring) Reset(c Chain) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.set(c, c.Current(), time.Time{})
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

// keyOnlyServer returns the server's TLS configuration for a client that uses KeyOnlyClient. It
// allows only HTTP, where the routes that require a member call PeerOfTLS for each request.
func (k *Keyring) keyOnlyServer() *tls.Config {
	c := newConfig("http/1.1")
	c.Certificates = []tls.Certificate{*k.certificate(k.current(), 0)}
	c.ClientAuth = tls.RequireAnyClientCert
	return c
}
