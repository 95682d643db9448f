// Package block keeps the input blocks of map -pipe in memory.
//
// Only one task reads a block, and a job that uses blocks never outlives its agent. So a block
// needs neither a file nor a hash. Its name looks like a blob's hash, and consists of a fixed
// prefix, the block's CRC-32C and a random part.
package block

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"strings"
	"sync"
	"time"
)

const (
	// MaxBytes is the maximum size of a block. Larger data is stored as a blob, whose transfer can
	// resume after a break.
	MaxBytes = 4 << 20

	// maxTotalBytes limits the memory for all blocks of an agent. Further blocks are stored as files.
	maxTotalBytes = 128 << 20

	// grace is how long a new block is kept even if nobody holds it, unless Drop is called.
	grace = 10 * time.Minute

	// namePrefix starts the name of every block. It is too long for a real hash to start with it.
	namePrefix = "b10c00000000000000000000"
)

// IsName reports whether name refers to a block rather than a blob.
func IsName(name string) bool { return strings.HasPrefix(name, namePrefix) }

func prefixFor(data []byte) string {
	return fmt.Sprintf("%s%08x", namePrefix, crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)))
}

// NewName returns a name for data.
func NewName(data []byte) string {
	var random [16]byte
	rand.Read(random[:])
	return prefixFor(data) + hex.EncodeToString(random[:])
}

// Matches reports whether data matches the checksum that is embedded in name.
func Matches(name string, data []byte) bool { return strings.HasPrefix(name, prefixFor(data)) }

// Store keeps blocks in memory by name. The zero value is an empty Store. It is safe for concurrent
// use.
type Store struct {
	mu     sync.Mutex
	blocks map[string]*block
	bytes  int
}

type block struct {
	data   []byte
	holds  int
	expiry *time.Timer // nil after Drop
}

// Add stores data under name if it fits within the size limits, and reports whether the Store now
// has the block. The caller must not change data afterwards.
func (s *Store) Add(name string, data []byte) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.blocks[name] != nil || len(data) > MaxBytes || s.bytes+cap(data) > maxTotalBytes {
		return s.blocks[name] != nil
	}

	if s.blocks == nil {
		s.blocks = map[string]*block{}
	}
	s.blocks[name] = &block{data: data, expiry: time.AfterFunc(grace, func() { s.Drop(name) })}
	s.bytes += cap(data)
	return true
}

// Get returns the data of a block.
func (s *Store) Get(name string) (data []byte, found bool) {
	s.change(name, func(b *block) { data, found = b.data, true })
	return data, found
}

// Hold keeps a block until Release.
func (s *Store) Hold(name string) { s.change(name, func(b *block) { b.holds++ }) }

// Release undoes one Hold.
func (s *Store) Release(name string) { s.change(name, func(b *block) { b.holds-- }) }

// Drop removes a block as soon as it has no hold.
func (s *Store) Drop(name string) { s.change(name, (*block).endGrace) }

func (b *block) endGrace() {
	if b.expiry != nil {
		b.expiry.Stop()
		b.expiry = nil
	}
}

func (s *Store) change(name string, do func(*block)) {
	s.mu.Lock()
	defer s.mu.Unlock()

	b := s.blocks[name]
	if b == nil {
		return
	}

	if do(b); b.holds <= 0 && b.expiry == nil {
		delete(s.blocks, name)
		s.bytes -= cap(b.data)
	}
}

// Clear removes all blocks.
func (s *Store) Clear() {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, b := range s.blocks {
		b.endGrace()
	}
	s.blocks = nil
	s.bytes = 0
}
