package membership

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"

	"github.com/hashicorp/memberlist"

	"github.com/scagent/scagent/membership/packet"
)

// A node's metadata describes it in gossip, in at most 512 bytes. It has this layout, in which
// varints are unsigned:
//
//	size     field
//	1        format, currently 2; a reader rejects other formats
//	1        flags: 1 available, 2 others can't connect to the node, and these Traits:
//	         4 Replicated, 8 Keeper, 16 KnowsKeepers, 32 KnowsRemovals, 64 Transient
//	1        roles: 1 worker, 2 master, 4 tracker
//	varint   slots
//	varint   busy slots
//	1+n      name, preceded by its length
//	1+n      scagent's version, preceded by its length
//	1        document encoding, always 2
//	16       the first half of the document's SHA-256
//	1+n      reason why the worker is not available, preceded by its length
//	varint   host's load average, in hundredths
//	varint   host's free memory, in MiB
//	varint   CPU use by work other than tasks, in hundredths of all CPUs
//	1        number of endpoints, 1 to 4, best first
//	1+n+2    each endpoint: address, preceded by its length, then port, big-endian
//	1        number of relays, 0 to 2
//	8 each   tag of a relay through which others reach the node
//	varint+n the document if it is small enough, preceded by its length, and deflated with the
//	         dictionary in dictionary.go; if 0 or missing, fetch the document by its digest
//	varint   version of the busy slots and the load, see figures.go
//	varint   busy GPUs, under the same version; 0 if missing
//	...      fields of later versions; ignored
const (
	metaFormat = 2

	metaAvailable = 1 << 0
	metaClosed    = 1 << 1

	documentByDigest = 2

	maxReasonBytes = 32

	// maxSlots bounds slots and busy, so that no sum of them overflows.
	maxSlots = 1 << 20
)

var errBadMeta = errors.New("bad metadata")

// meta is the decoded form of metadata.
type meta struct {
	available bool
	closed    bool // see Member.Closed
	traits    Traits
	roles     byte // bit i stands for roles[i]
	slots     int
	busy      int
	name      string
	version   string

	packed []byte // the deflated document; nil if it must be fetched
	digest digest // identifies the document

	reason string // see Member.Reason
	load   Load

	busyGPUs       int
	figuresVersion uint64 // version of busy, busyGPUs and load

	endpoints []netip.AddrPort // never modified in place
	relays    [][8]byte        // the relays' tags; never modified in place
}

// encode returns the metadata of m, at most 512 bytes: the document is omitted if it does not fit.
// The caller has checked name and version.
func (m *meta) encode() []byte {
	b := make([]byte, 0, memberlist.MetaMaxSize)
	flags := byte(m.traits)
	if m.available {
		flags |= metaAvailable
	}
	if m.closed {
		flags |= metaClosed
	}

	b = append(b, metaFormat, flags, m.roles)
	b = binary.AppendUvarint(b, uint64(m.slots))
	b = binary.AppendUvarint(b, uint64(m.busy))
	b = packet.AppendText(b, m.name)
	b = packet.AppendText(b, m.version)
	b = append(b, documentByDigest)
	b = append(b, m.digest[:]...)
	b = packet.AppendText(b, m.reason)
	b = appendLoad(b, m.load)

	b = appendEndpoints(b, m.endpoints)
	b = append(b, byte(len(m.relays)))
	for _, tag := range m.relays {
		b = append(b, tag[:]...)
	}

	var tail []byte
	if m.figuresVersion > 0 {
		tail = binary.AppendUvarint(nil, m.figuresVersion)
		tail = appendBusyGPUs(tail, m.busyGPUs)
	}

	// The length of the document needs at most 2 bytes.
	n := len(m.packed)
	switch {
	case n > 0 && len(b)+2+n+len(tail) <= memberlist.MetaMaxSize:
		b = binary.AppendUvarint(b, uint64(n))
		b = append(b, m.packed...)
	case tail != nil:
		b = append(b, 0)
	}
	b = append(b, tail...)
	return b
}

// maxLoadValue bounds each encoded load value.
const maxLoadValue = 1 << 40

func hundredths(v float64) uint64 { return uint64(max(0, min(math.Round(v*100), maxLoadValue))) }

// validReason reports whether s is empty or one word of lower-case letters and hyphens.
func validReason(s string) bool {
	return len(s) <= maxReasonBytes && !strings.ContainsFunc(s, func(r rune) bool { return r != '-' && (r < 'a' || r > 'z') })
}

// decodeMeta is the reverse of encode. The result does not share memory with b.
func decodeMeta(b []byte) (*meta, error) {
	if len(b) > memberlist.MetaMaxSize {
		return nil, fmt.Errorf("%w: %d bytes, and the limit is %d", errBadMeta, len(b), memberlist.MetaMaxSize)
	}
	if len(b) < 3 {
		return nil, fmt.Errorf("%w: %d bytes are too short", errBadMeta, len(b))
	}

	format, flags, roleFlags := b[0], b[1], b[2]
	if format != metaFormat {
		return nil, fmt.Errorf("%w: format %d; this version of scagent knows %d", errBadMeta, format, metaFormat)
	}

	m := &meta{
		available: flags&metaAvailable != 0,
		closed:    flags&metaClosed != 0,
		traits:    Traits(flags) & allTraits,
		roles:     roleFlags & (1<<len(roles) - 1),
	}

	r := &packet.Reader{Rest: b[3:]}
	m.slots = int(r.Number(maxSlots))
	m.busy = int(r.Number(maxSlots))
	m.name = r.Text()
	m.version = r.Text()

	if r.Byte() != documentByDigest {
		r.Fail()
	}
	copy(m.digest[:], r.Bytes(uint64(len(m.digest))))
	if reason := r.Text(); validReason(reason) {
		m.reason = reason
	}

	m.load = readLoad(r)
	m.endpoints = readEndpoints(r)
	m.relays = readRelays(r)
	if len(r.Rest) > 0 { // otherwise the document did not fit
		m.packed = append(m.packed, r.Bytes(r.Number(memberlist.MetaMaxSize))...)
	}
	if len(r.Rest) > 0 {
		m.figuresVersion = r.Number(math.MaxInt64)
	}
	if m.figuresVersion > 0 {
		m.busyGPUs = readBusyGPUs(r.Rest)
	}

	if r.Bad {
		return nil, fmt.Errorf("%w: a field is missing or out of range", errBadMeta)
	}
	if m.roles == 0 {
		return nil, fmt.Errorf("%w: no role", errBadMeta)
	}
	if err := errors.Join(checkText("name", m.name, maxNameBytes), checkText("version", m.version, MaxVersionBytes)); err != nil {
		return nil, fmt.Errorf("%w: %w", errBadMeta, err)
	}
	return m, nil
}

func readRelays(r *packet.Reader) (tags [][8]byte) {
	n := r.Byte()
	if n > MaxRelays {
		r.Fail()
	}

	for range n {
		if tag := r.Bytes(8); tag != nil {
			tags = append(tags, [8]byte(tag))
		}
	}
	return tags
}

func roleBits(list []Role) byte {
	var bits byte
	for i, r := range roles {
		if slices.Contains(list, r) {
			bits |= 1 << i
		}
	}
	return bits
}

// rolesOf is the reverse of roleBits.
func rolesOf(bits byte) (list []Role) {
	for i, r := range roles {
		if bits&(1<<i) != 0 {
			list = append(list, r)
		}
	}
	return list
}
