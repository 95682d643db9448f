package blob

import (
	"bytes"
)

// Only aligned blocks of holeBytes zeros become holes. Reading the first probeBytes of a block is
// enough to rule out most other blocks.
const (
	holeBytes  = 64 << 10
	probeBytes = 64
)

// holePuncher returns a function that frees the blocks of zeros that have arrived since its last call. The function
// does nothing unless in.hasHoles is set.
func (in *inbound) holePuncher() func() {
	if !in.hasHoles {
		return func() {}
	}

	at := in.size - in.size%holeBytes
	block := make([]byte, holeBytes)
	readsZeros := func(b []byte) bool {
		_, err := in.f.ReadAt(b, at)
		return err == nil && bytes.Count(b, []byte{0}) == len(b)
	}

	return func() {
		for ; at+holeBytes <= in.size; at += holeBytes {
			if readsZeros(block[:probeBytes]) && readsZeros(block) {
				punch(in.f, at, holeBytes)
			}
		}
	}
}
