package beacon

import (
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/scagent/scagent/membership/packet"
	"github.com/scagent/scagent/membership/seal"
)

// An announcement is one datagram of at most MaxBytes. Integers are big-endian.
//
//	offset  size  field
//	0       4     magic, 5C A6 42 43
//	4       1     version, now 1; a reader drops unknown versions
//	5       1     flags: 1 sealed; 2 hello: the node has just started or is alone; others
//	              are 0, and ignored
//	6       8     cluster tag: start of SHA-256("scagent beacon cluster\x00" + cluster)
//	14      12    only with flag 1: the nonce; the rest is sealed
//	14      8     sequence number, from 1 at each boot, larger in each announcement
//	22      2     port of the node
//	24      1     length of its address, 4 or 16
//	25      n     address of the node
//	        1+n   length and text of the node id
//	        1+n   length and text of the boot
//	        1+n   length and text of the name
//	              fields of later versions; ignored
//
// In a cluster with a secret, announcements are sealed, so that eavesdroppers do not learn names, ids or
// addresses. They are encrypted with AES-256-GCM. The first 14 bytes are the additional data, and the GCM tag
// of 16 bytes follows at the end. HKDF-Expand (RFC 5869) of the cluster's key with "beacon" as info yields 64
// bytes. The first 32 are the AES key, the others the key of an HMAC-SHA256 over the unsealed announcement. The
// first 12 bytes of that HMAC are the nonce. Nonces do not repeat, because no two announcements are equal.
const (
	magic      = "\x5c\xa6\x42\x43"
	version    = 1
	flagSealed = 1
	flagHello  = 2
	tagBytes   = 8
	tagText    = "scagent beacon cluster\x00"
	sealText   = "beacon"

	outerBytes  = 14              // size of the header that is never encrypted
	headerBytes = outerBytes + 10 // offset of the address's length
	nonceBytes  = 12
	gcmBytes    = 16
)

// Offsets of the fields of an announcement that is not sealed.
const (
	versionOffset = 4
	flagsOffset   = 5
	tagOffset     = 6
	seqOffset     = 14
	portOffset    = 22
)

// MaxBytes is the maximum size of an announcement.
const MaxBytes = 512

// Limits on the strings in an announcement, in bytes.
const (
	MaxNodeBytes = 64
	MaxBootBytes = 16
	MaxNameBytes = 64
)

// Reasons for dropping a datagram.
var (
	errMalformed    = errors.New("not an announcement")
	errVersion      = errors.New("unknown version")
	errOtherCluster = errors.New("another cluster's")
	errWrongKey     = errors.New("wrong key")
)

// announcement is the content of a datagram.
type announcement struct {
	node, boot, name string
	addr             netip.AddrPort // without zone; IPv4 not mapped to IPv6
	seq              uint64
	hello            bool // asks a member of the node's pool to answer
}

// check returns an error for the first invalid field.
func (a *announcement) check() error {
	ip := a.addr.Addr()
	switch {
	case !isWord(a.node, MaxNodeBytes, "-_."):
		return fmt.Errorf("invalid node %q: expected 1 to %d letters and digits", a.node, MaxNodeBytes)
	case !isWord(a.boot, MaxBootBytes, "") || strings.ToLower(a.boot) != a.boot:
		return fmt.Errorf("invalid boot %q: expected a number in base 36, at most %d digits", a.boot, MaxBootBytes)
	case len(a.name) > MaxNameBytes || !utf8.ValidString(a.name) || strings.ContainsFunc(a.name, unicode.IsControl):
		return fmt.Errorf("invalid name %.100q: expected at most %d bytes of UTF-8 without control characters", a.name, MaxNameBytes)
	case !a.addr.IsValid() || a.addr.Port() == 0:
		return fmt.Errorf("invalid addr %v: expected an address and a port other than 0", a.addr)
	case ip.IsUnspecified() || ip.IsMulticast() || ip == netip.AddrFrom4([4]byte{255, 255, 255, 255}):
		return fmt.Errorf("invalid addr %v: expected an address that others can reach", a.addr)
	}
	return nil
}

const alphanumeric = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

// isWord reports whether s consists of 1 to limit letters, digits and characters of extra.
func isWord(s string, limit int, extra string) bool {
	return s != "" && len(s) <= limit && strings.Trim(s, alphanumeric+extra) == "" // Trim stops at any other character
}

// codec encodes and decodes the announcements of one cluster. It is constant.
type codec struct {
	tag  [tagBytes]byte
	keys func() [][]byte // the first key encrypts; if nil, announcements aren't encrypted
}

func newCodec(cluster string, keys func() [][]byte) codec {
	sum := sha256.Sum256([]byte(tagText + cluster))
	return codec{tag: [tagBytes]byte(sum[:]), keys: keys}
}

// sealed reports whether the cluster's announcements are sealed.
func (c *codec) sealed() bool { return c.keys != nil }

// encode returns the datagram for a, which must have passed check.
func (c *codec) encode(a *announcement) []byte {
	var flags byte
	if c.sealed() {
		flags |= flagSealed
	}
	if a.hello {
		flags |= flagHello
	}

	b := make([]byte, 0, MaxBytes)
	b = append(b, magic...)
	b = append(b, version, flags)
	b = append(b, c.tag[:]...)

	b = binary.BigEndian.AppendUint64(b, a.seq)
	b = binary.BigEndian.AppendUint16(b, a.addr.Port())
	b = packet.AppendText(b, a.addr.Addr().AsSlice())
	b = packet.AppendText(b, a.node)
	b = packet.AppendText(b, a.boot)
	b = packet.AppendText(b, a.name)

	if c.sealed() {
		b = newSealKeys(c.keys()[0]).seal(b)
	}
	return b
}

// decode decodes a datagram. It returns errMalformed, errVersion, errOtherCluster or errWrongKey.
func (c *codec) decode(b []byte) (announcement, error) {
	var a announcement
	switch {
	case len(b) > MaxBytes || len(b) < headerBytes || string(b[:len(magic)]) != magic:
		return a, errMalformed
	case b[versionOffset] != version:
		return a, errVersion
	case [tagBytes]byte(b[tagOffset:outerBytes]) != c.tag:
		return a, errOtherCluster
	}

	if isSealed(b) != c.sealed() {
		return a, errWrongKey
	}

	if !c.sealed() {
		return parse(b)
	}

	for _, k := range c.keys() {
		if plain, ok := newSealKeys(k).open(b); ok {
			return parse(plain)
		}
	}
	return a, errWrongKey
}

// isSealed reports whether an announcement of at least headerBytes has flagSealed.
func isSealed(b []byte) bool { return b[flagsOffset]&flagSealed != 0 }

// parse parses an announcement that is not sealed, or has been opened.
func parse(b []byte) (announcement, error) {
	if len(b) < headerBytes {
		return announcement{}, errMalformed
	}

	r := &packet.Reader{Rest: b[headerBytes:]}
	ip, ok := netip.AddrFromSlice(r.Bytes(uint64(r.Byte())))
	a := announcement{
		addr:  netip.AddrPortFrom(ip, binary.BigEndian.Uint16(b[portOffset:])),
		node:  r.Text(),
		boot:  r.Text(),
		name:  r.Text(),
		seq:   binary.BigEndian.Uint64(b[seqOffset:]),
		hello: b[flagsOffset]&flagHello != 0,
	}

	validIP := ok && !ip.Is4In6()
	if r.Bad || !validIP || a.check() != nil {
		return announcement{}, errMalformed
	}
	return a, nil
}

// sealKeys are derived from one key of the cluster.
type sealKeys struct {
	aead     cipher.AEAD
	nonceKey []byte
}

func newSealKeys(key []byte) sealKeys {
	k := seal.Expand(key, sealText, 64)
	return sealKeys{aead: seal.NewGCM(k[:32]), nonceKey: k[32:]}
}

func (s sealKeys) seal(b []byte) []byte {
	h := hmac.New(sha256.New, s.nonceKey)
	h.Write(b)
	nonce := h.Sum(nil)[:nonceBytes]

	sealed := append(make([]byte, 0, MaxBytes), b[:outerBytes]...)
	return s.aead.Seal(append(sealed, nonce...), nonce, b[outerBytes:], b[:outerBytes])
}

func (s sealKeys) open(b []byte) ([]byte, bool) {
	if len(b) < outerBytes+nonceBytes+gcmBytes {
		return nil, false
	}

	outer := b[:outerBytes]
	nonce := b[outerBytes : outerBytes+nonceBytes]
	rest := b[outerBytes+nonceBytes:]
	plain, err := s.aead.Open(append(make([]byte, 0, MaxBytes), outer...), nonce, rest, outer)
	return plain, err == nil
}
