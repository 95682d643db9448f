// Package seal encrypts and authenticates datagrams between the nodes of a pool with a secret, and
// rejects replays.
//
// Each start of a sender is a session with its own AES key. The key is derived from the shared Key
// by HKDF-Expand (RFC 5869), with "pkt/", the sender and the session as info. A counter serves as
// the nonce, so no nonce is used twice with a key, however long a node runs. The counter starts at
// a random value, which separates processes that have the same session because a state directory
// was copied. The layout of a datagram is described in seal.go, above the offsets of its fields.
//
// # Replays
//
// For each sender, a receiver remembers the newest session, the highest counter, and which of the
// 960 counters before it were received, as in RFC 6479. It rejects older and repeated datagrams.
// After a restart it remembers nothing, so an attacker can replay an old datagram once. A datagram
// for another receiver is always rejected.
package seal

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/scagent/scagent/membership/packet"
)

const (
	version     = 1
	headerBytes = 29
	gcmBytes    = 16

	// Overhead is the difference in size between a sealed datagram and its content.
	Overhead = headerBytes + gcmBytes

	maxSenders  = 8192 // senders remembered; the one that has been silent longest is forgotten first
	windowWords = 16   // size of the replay window, in words of 64 counters
)

// A sealed datagram has this layout. Integers are big-endian.
//
//	offset  size  field
//	0       1     version, currently 1
//	1       4     tag that identifies the key, see Key
//	5       8     sender: start of the SHA-256 of the node's id
//	13      8     session: larger at each start of the sender
//	21      8     counter: increases with each datagram, from a random start in each session
//	29      n     content, encrypted with AES-256-GCM (NIST SP 800-38D)
//	29+n    16    GCM tag
//
// The GCM tag covers all of the above and the receiver's address, which is not part of the
// datagram. The address is encoded as 16 bytes as in IPv6, followed by the port in 2 bytes.
const (
	tagOffset     = 1
	senderOffset  = 5
	sessionOffset = 13
	counterOffset = 21
)

// The errors of Sealer.Open.
var (
	ErrMalformed  = errors.New("not a sealed datagram")
	ErrUnknownKey = errors.New("sealed with an unknown key")
	ErrForged     = errors.New("datagram is forged")
	ErrReplayed   = errors.New("datagram was replayed")
)

// Key is a key for sealing datagrams.
type Key struct {
	Tag    [4]byte // public identifier of the key
	Secret [32]byte
}

// Sealer seals datagrams of one node and opens those of others. Its methods are safe for concurrent use.
type Sealer struct {
	sender  [8]byte // constant
	session uint64  // constant
	keys    func() []Key
	counter atomic.Uint64

	mu      sync.Mutex
	out     keyed                            // for sealing
	senders *simplelru.LRU[[8]byte, *sender] // by the sender field of the header
}

// sender is the replay state of a node in its newest session.
type sender struct {
	session  uint64
	cipher   keyed
	counters packet.Window
}

// isReplay reports whether a packet is from an earlier session, or has been received before.
func (s *sender) isReplay(session, counter uint64) bool {
	return session < s.session || session == s.session && s.counters.Seen(counter)
}

// New returns a Sealer for the node with the given id. session must be larger than in earlier starts. keys is
// called for each datagram: its first key seals, and any of them opens. It must return quickly and at least
// one key.
func New(node string, session uint64, keys func() []Key) *Sealer {
	senders, _ := simplelru.NewLRU[[8]byte, *sender](maxSenders, nil) // fails only without a size
	sum := sha256.Sum256([]byte(node))
	s := &Sealer{
		sender:  [8]byte(sum[:8]),
		session: session,
		keys:    keys,
		senders: senders,
	}

	var start [8]byte
	rand.Read(start[:])
	s.counter.Store(binary.BigEndian.Uint64(start[:]) >> 2) // leaves room before it overflows
	return s
}

// keyed caches a session's cipher for the most recently used Key. One is enough, because a node
// seals with one key at a time.
type keyed struct {
	cipher.AEAD
	tag [4]byte
}

// withKey returns c if it was derived from k. Otherwise it derives the session's cipher from k.
func (c keyed) withKey(k *Key, id [8]byte, session uint64) keyed {
	if c.AEAD != nil && c.tag == k.Tag {
		return c
	}
	info := binary.BigEndian.AppendUint64(append([]byte("pkt/"), id[:]...), session)
	return keyed{NewGCM(Expand(k.Secret[:], string(info), 32)), k.Tag}
}

// Expand derives size bytes from key by HKDF-Expand with SHA-256. It panics if size exceeds the
// length of 255 hashes.
func Expand(key []byte, info string, size int) []byte {
	k, err := hkdf.Expand(sha256.New, key, info, size)
	if err != nil {
		panic(err) // only for longer outputs
	}
	return k
}

// NewGCM returns AES-256-GCM with a key of 32 bytes.
func NewGCM(key []byte) cipher.AEAD {
	block, err := aes.NewCipher(key)
	if err != nil {
		panic(err) // only for invalid key lengths
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		panic(err) // only for other block sizes
	}
	return aead
}

func newNonce(counter []byte) (n [12]byte) {
	copy(n[4:], counter)
	return n
}

// additionalData returns the authenticated data besides the content: the header and the receiver's address.
func additionalData(header []byte, to netip.AddrPort) []byte {
	b := make([]byte, 0, headerBytes+18)
	ip := to.Addr().As16()
	b = append(append(b, header...), ip[:]...)
	return binary.BigEndian.AppendUint16(b, to.Port())
}

// Seal appends the sealed form of plain to dst. The two must not overlap. to is the address that the receiver
// passes to Open.
func (s *Sealer) Seal(dst, plain []byte, to netip.AddrPort) []byte {
	key := &s.keys()[0]
	s.mu.Lock()
	aead := s.out.withKey(key, s.sender, s.session)
	s.out = aead
	s.mu.Unlock()

	at := len(dst)
	dst = append(dst, version)
	dst = append(dst, key.Tag[:]...)
	dst = append(dst, s.sender[:]...)
	dst = binary.BigEndian.AppendUint64(dst, s.session)
	dst = binary.BigEndian.AppendUint64(dst, s.counter.Add(1))
	header := dst[at : at+headerBytes : at+headerBytes]

	nonce := newNonce(header[counterOffset:])
	return aead.Seal(dst, nonce[:], plain, additionalData(header, to))
}

// Open appends the content of a sealed datagram to dst. The two must not overlap. at is this node's own
// address. Open returns one of the errors of this package.
func (s *Sealer) Open(dst, sealed []byte, at netip.AddrPort) ([]byte, error) {
	if len(sealed) < Overhead || sealed[0] != version {
		return dst, ErrMalformed
	}
	header := sealed[:headerBytes]

	keys := s.keys()
	i := slices.IndexFunc(keys, func(k Key) bool { return k.Tag == [4]byte(header[tagOffset:senderOffset]) })
	if i < 0 {
		return dst, ErrUnknownKey
	}
	key := &keys[i]

	id := [8]byte(header[senderOffset:sessionOffset])
	session := binary.BigEndian.Uint64(header[sessionOffset:])
	counter := binary.BigEndian.Uint64(header[counterOffset:])

	s.mu.Lock()
	defer s.mu.Unlock()

	from, known := s.senders.Peek(id)
	if known && from.isReplay(session, counter) {
		return dst, ErrReplayed
	}
	if from == nil || session > from.session {
		from = &sender{session: session, counters: packet.NewWindow(windowWords)}
	}

	aead := from.cipher.withKey(key, id, session)
	nonce := newNonce(header[counterOffset:])
	plain, err := aead.Open(dst, nonce[:], sealed[headerBytes:], additionalData(header, at))
	if err != nil {
		return dst, ErrForged
	}
	// Only authentic datagrams change the replay state.
	from.cipher = aead
	from.counters.Add(counter)
	s.senders.Add(id, from)
	return plain, nil
}

// SenderOf returns the sender field of a datagram that Open has accepted: the start of SHA-256 of the
// sender's id.
func SenderOf(sealed []byte) [8]byte { return [8]byte(sealed[senderOffset:sessionOffset]) }
