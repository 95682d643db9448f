package beacon

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"time"
)

// Kind is the reason why a node that was heard is not in this node's pool.
type Kind byte

// The kinds of Sighting.
const (
	Stranger     Kind = iota + 1 // no obstacle: the node is of the same cluster and can be joined
	OtherCluster                 // the cluster names differ
	OtherVersion                 // the format of its announcements is unknown
	SecretThere                  // the other node has a secret, this node has none
	SecretHere                   // this node has a secret, the other node has none
	OtherSecret                  // the secrets differ
)

// Sighting is a node that was heard and is not in the pool.
type Sighting struct {
	Kind Kind
	From netip.Addr // source address of the announcement, with a zone if it is link-local
	// Node, Name and Addr are the node's id, name and address. They are empty if the announcement
	// wasn't decrypted, or has an unknown version.
	Node, Name string
	Addr       netip.AddrPort
	At         time.Time // time of the last announcement
}

// storedSighting is a sighting with the datagram that was rejected, if any.
type storedSighting struct {
	Sighting
	datagram string
}

// repeats reports whether s is the link-local duplicate of another sighting. A node sends each
// announcement over both IPv4 and IPv6, and comparing the datagrams is the only way to tell that
// two encrypted ones have the same sender.
func (s storedSighting) repeats(other storedSighting) bool {
	isSame := s.datagram != "" && s.datagram == other.datagram
	return isSame && s.From.IsLinkLocalUnicast() && !other.From.IsLinkLocalUnicast()
}

const (
	sightingAge  = time.Minute // lifetime after the last announcement
	maxSightings = 64
)

// Sightings returns up to 64 nodes that were heard in the last minute and were not in the pool at that time, sorted by
// source address. They are not authenticated: any host on the link can forge them.
func (b *Beacon) Sightings() []Sighting {
	now := time.Now()
	b.mu.Lock()
	defer b.mu.Unlock()

	var list []Sighting
	for _, s := range b.sightings {
		if now.Sub(s.At) < sightingAge && !slices.ContainsFunc(b.sightings, s.repeats) {
			list = append(list, s.Sighting)
		}
	}

	slices.SortStableFunc(list, func(a, b Sighting) int { return cmp.Or(a.From.Compare(b.From), cmp.Compare(a.Node, b.Node)) })
	return list
}

// addSighting records a sighting, replacing any earlier sighting with the same node, source address
// and kind. If the list is full, it drops the oldest one. It reports whether the sender has been
// silent for longer than a running node would be.
func (b *Beacon) addSighting(s Sighting, rejected []byte) (isNew bool) {
	s.At = time.Now()
	b.mu.Lock()
	defer b.mu.Unlock()

	isNew = len(b.sightings) < maxSightings // otherwise it may only have been forgotten
	b.sightings = slices.DeleteFunc(b.sightings, func(o storedSighting) bool {
		replaced := o.From == s.From && o.Node == s.Node && o.Kind == s.Kind
		if replaced && s.At.Sub(o.At) < 2*interval {
			isNew = false
		}

		expired := s.At.Sub(o.At) >= sightingAge
		return replaced || expired
	})

	if len(b.sightings) == maxSightings {
		b.sightings = slices.Delete(b.sightings, 0, 1)
	}
	b.sightings = append(b.sightings, storedSighting{s, string(rejected)})
	return isNew
}

// reject counts a datagram that decode rejected with err. If it is an announcement, reject records a sighting.
func (b *Beacon) reject(p Packet, err error) outcome {
	if errors.Is(err, errMalformed) {
		return b.drop(&b.stats.Malformed)
	}

	s := Sighting{From: p.From}
	counter := &b.stats.Unsigned
	sealed := isSealed(p.Data)
	switch {
	case errors.Is(err, errVersion):
		s.Kind = OtherVersion
		counter = &b.stats.Version
	case errors.Is(err, errOtherCluster):
		s.Kind = OtherCluster
		counter = &b.stats.Foreign
	case !b.codec.sealed():
		s.Kind = SecretThere
	case !sealed:
		s.Kind = SecretHere
	default:
		s.Kind = OtherSecret
	}

	if s.Kind != OtherVersion && !sealed {
		a, _ := parse(p.Data) // empty after an error
		s.Node = a.node
		s.Name = a.name
		s.Addr = a.addr
	}

	isNew := b.addSighting(s, p.Data)
	b.count(counter)

	differsInSecret := s.Kind != OtherVersion && s.Kind != OtherCluster
	if differsInSecret && b.cfg.OnRejected != nil {
		b.cfg.OnRejected()
	}
	if isNew && differsInSecret && p.Data[flagsOffset]&flagHello != 0 {
		return helloFromNeighbour
	}
	return ignored
}
