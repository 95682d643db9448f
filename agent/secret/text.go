package secret

import (
	"bytes"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
	"sync"

	lru "github.com/hashicorp/golang-lru/v2"
)

const (
	fullPrefix   = "sck1-"
	workerPrefix = "scw1-"
	checkChars   = 4 // length of the base32 checksum after the last hyphen

	seedBytes  = 32
	tokenBytes = 16 + 32 + 4 + 32 + ed25519.SeedSize + ed25519.PublicKeySize
)

// Base32 is the encoding of secrets, invitations and node ids.
var Base32 = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// Secret is a cluster's secret or a worker token, with the keys derived from it. It is constant.
type Secret struct {
	seed []byte // nil for a worker token

	cluster   [16]byte
	gossip    [32]byte
	tag       [4]byte
	discovery [32]byte
	masterKey ed25519.PrivateKey // nil for a worker token
	masterPub ed25519.PublicKey
	workerKey ed25519.PrivateKey

	// authorities returns the result of makeAuthorities, which all connections share.
	authorities func() [2]authority
	verified    *lru.Cache[[sha256.Size]byte, Peer] // the certificates that verify has accepted, by hash
}

// New returns a new secret.
func New() *Secret {
	seed := make([]byte, seedBytes)
	rand.Read(seed)
	return fromSeed(seed)
}

// newSecret returns a secret without its keys.
func newSecret(seed []byte) *Secret {
	s := &Secret{seed: seed}
	s.authorities = sync.OnceValue(s.makeAuthorities)
	s.verified, _ = lru.New[[sha256.Size]byte, Peer](maxVerified) // only a size of 0 is an error
	return s
}

func fromSeed(seed []byte) *Secret {
	s := newSecret(seed)

	derive := func(to []byte, info string) {
		key, err := hkdf.Key(sha256.New, seed, []byte("scagent/v1"), info, len(to))
		if err != nil {
			panic(err) // only for hashes that FIPS forbids, and keys of more than 255 hashes
		}
		copy(to, key)
	}

	derive(s.cluster[:], "cluster-id")
	derive(s.gossip[:], "gossip")
	derive(s.tag[:], "gossip-tag")
	derive(s.discovery[:], "discovery")

	var ca [ed25519.SeedSize]byte
	derive(ca[:], "ca/master")
	s.masterKey = ed25519.NewKeyFromSeed(ca[:])
	s.masterPub = s.masterKey.Public().(ed25519.PublicKey)

	derive(ca[:], "ca/worker")
	s.workerKey = ed25519.NewKeyFromSeed(ca[:])
	return s
}

// Full reports whether this is a whole secret, which permits everything, and not a worker token.
func (s *Secret) Full() bool { return s.seed != nil }

// Token returns the worker token of a secret. A token returns itself.
func (s *Secret) Token() *Secret {
	t := *s
	t.seed = nil
	t.masterKey = nil
	return &t
}

// Cluster returns the public id of the secret: 32 hexadecimal digits. A secret and its token have
// the same id.
func (s *Secret) Cluster() string { return fmt.Sprintf("%x", s.cluster) }

// Equal reports whether both are the same secret, or the same token.
func (s *Secret) Equal(o *Secret) bool { return s.cluster == o.cluster && s.Full() == o.Full() }

// Text returns the secret as it is written to files. The method is not named String, so that no log
// contains the secret by accident.
func (s *Secret) Text() string {
	if s.Full() {
		return encode(fullPrefix, s.seed)
	}
	return encode(workerPrefix, bytes.Join([][]byte{
		s.cluster[:], s.gossip[:], s.tag[:], s.discovery[:], s.workerKey.Seed(), s.masterPub,
	}, nil))
}

// String returns a description without the secret.
func (s *Secret) String() string {
	if s.Full() {
		return "secret of cluster " + s.Cluster()[:8]
	}
	return "worker token of cluster " + s.Cluster()[:8]
}

// GoString keeps %#v from printing the secret. It returns the same text as String.
func (s *Secret) GoString() string { return s.String() }

// Parse reads the result of Text. It ignores case and surrounding spaces. Its errors do not quote
// the text.
func Parse(text string) (*Secret, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	if text == "" {
		return nil, errors.New("the secret is empty; hint: create one with: scagent secret new")
	}

	forms := []struct {
		prefix, name string
		bytes        int
		secret       func([]byte) *Secret
	}{
		{fullPrefix, "the secret", seedBytes, fromSeed},
		{workerPrefix, "the worker token", tokenBytes, fromToken},
	}
	for _, form := range forms {
		if body, ok := strings.CutPrefix(text, form.prefix); ok {
			b, err := decode(body, form.bytes)
			if err != nil {
				return nil, fmt.Errorf("%s %w", form.name, err)
			}
			return form.secret(b), nil
		}
	}
	return nil, fmt.Errorf(`not a secret: expected one line that starts with %s (from "scagent secret new") or %s (from "scagent secret token")`, fullPrefix, workerPrefix)
}

func fromToken(b []byte) *Secret {
	s := newSecret(nil)

	for _, part := range [][]byte{s.cluster[:], s.gossip[:], s.tag[:], s.discovery[:]} {
		b = b[copy(part, b):]
	}
	s.workerKey = ed25519.NewKeyFromSeed(b[:ed25519.SeedSize])
	s.masterPub = bytes.Clone(b[ed25519.SeedSize:])
	return s
}

// encode returns the text of b, with a checksum.
func encode(prefix string, b []byte) string {
	return prefix + Base32.EncodeToString(b) + "-" + Checksum(b)[:checkChars]
}

// Checksum returns 7 characters that detect typing errors. Invitations contain all of them, and
// secrets the first 4.
func Checksum(b []byte) string {
	return Base32.EncodeToString(binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(b)))
}

// decode reads n bytes and their checksum.
func decode(text string, n int) ([]byte, error) {
	body, sum, _ := strings.Cut(text, "-")
	want := Base32.EncodedLen(n)
	if len(body) != want || len(sum) != checkChars {
		return nil, fmt.Errorf("has the wrong length: %d characters after its prefix, expected %d; hint: copy it again", len(text), want+1+checkChars)
	}

	b, err := Base32.DecodeString(body)
	if err != nil || Checksum(b)[:checkChars] != sum || Base32.EncodeToString(b) != body {
		return nil, errors.New("contains a typo (its checksum is wrong); hint: copy it again")
	}
	return b, nil
}
