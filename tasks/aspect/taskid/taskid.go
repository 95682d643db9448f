// Package taskid generates IDs, and derives one from another. The comment of tasks.ID has their
// layout.
package taskid

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
)

const (
	ownerChars = 8 // how many characters at the start of an ID's text identify the node
	ownerBytes = 5

	maxTail = 1<<40 - 1 // the highest value of an ID's last five bytes
)

// OwnedBy returns id with the prefix of the given node. The ID's time stays the same, and the zero ID
// is returned unchanged.
func OwnedBy(id tasks.ID, node string) tasks.ID {
	if owner, err := ownerOf(node); err == nil && !id.IsZero() {
		copy(id[:], owner[:ownerBytes])
	}
	return id
}

// Follow returns the ID that Generator.Next usually returns after id.
func Follow(id tasks.ID) tasks.ID { return Plus(id, 1) }

// Plus returns the n-th ID after id, in a range that Generator.Take has reserved.
func Plus(id tasks.ID, n int) tasks.ID {
	tail := binary.BigEndian.Uint64(id[8:])
	binary.BigEndian.PutUint64(id[8:], tail&^maxTail|(tail+uint64(n))&maxTail)
	return id
}

// Generator generates the IDs of one node. Each ID is larger than the previous one, so IDs sort by
// time of submission. It is safe for concurrent use.
type Generator struct {
	owner uint64 // the node prefix, 40 bits; constant

	mu   sync.Mutex
	last uint64 // the time of the last ID, in Unix milliseconds
	tail uint64 // 40 bits: random at each new millisecond, then counted up
}

// NewGenerator returns an ID generator for the node with the given ID. It returns an error unless that
// begins with eight characters of base32.
func NewGenerator(node string) (*Generator, error) {
	owner, err := ownerOf(node)
	if err != nil {
		return nil, err
	}
	return &Generator{owner: binary.BigEndian.Uint64(owner[:]) >> 24}, nil
}

// ownerOf returns an ID that has only the prefix of a node.
func ownerOf(node string) (tasks.ID, error) {
	zero := tasks.ID{}.String()
	id, err := tasks.ParseID(node[:min(len(node), ownerChars)] + zero[ownerChars:])
	if err != nil {
		return id, fmt.Errorf("invalid node ID %q: expected at least %d characters of base32", node, ownerChars)
	}
	return id, nil
}

// Past makes all further IDs larger than id. A node calls it with the last ID from before a restart,
// because its clock may have been set back since.
func (g *Generator) Past(id tasks.ID) {
	ms := uint64(id.Time().UnixMilli())

	g.mu.Lock()
	defer g.mu.Unlock()
	if ms >= g.last {
		g.last = ms + 1
		g.tail = 0
	}
}

// Next returns a new ID.
func (g *Generator) Next() tasks.ID { return g.Take(1) }

// Take reserves n consecutive IDs, and returns the first. Use Plus to get the others.
func (g *Generator) Take(n int) tasks.ID { return g.TakeAt(n, time.Now()) }

// TakeAt is like Take, but uses the given time instead of reading the clock.
func (g *Generator) TakeAt(n int, at time.Time) tasks.ID {
	now := uint64(at.UnixMilli())

	g.mu.Lock()
	if now > g.last {
		var r [8]byte
		rand.Read(r[:]) // never fails, see crypto/rand
		g.last = now
		g.tail = binary.BigEndian.Uint64(r[:]) >> 26 // 38 bits, which leaves room to count up
	} else {
		g.tail++
		if g.tail+uint64(n-1) > maxTail { // borrow the next millisecond
			g.last++
			g.tail = 0
		}
	}
	ms, tail := g.last, g.tail
	g.tail += uint64(n - 1)
	g.mu.Unlock()

	var id tasks.ID
	binary.BigEndian.PutUint64(id[:8], g.owner<<24|ms>>24)
	binary.BigEndian.PutUint64(id[8:], ms<<40|tail)
	return id
}
