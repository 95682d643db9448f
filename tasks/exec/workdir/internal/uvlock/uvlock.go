// Package uvlock predicts the name of the file in TMPDIR with which uv locks a script's environment.
//
// The name is not a documented part of uv. If a release of uv changes it, concurrent tasks lock
// different files again, which TestConcurrentUVScriptsShareTheirEnvironment in test/endtoend detects.
package uvlock

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"strings"
)

// Name returns the name of the lock for the script at an absolute path, on 64-bit Linux.
func Name(script string) string {
	// uv hashes a path as Rust's standard library does: the components without separators, and
	// then a word that depends on their lengths.
	var message []byte
	var lengths uint64
	for component := range strings.SplitSeq(script, "/") {
		if component != "" && component != "." {
			message = append(message, component...)
			lengths = bits.RotateLeft64(lengths+uint64(len(component)), -2)
		}
	}
	message = binary.LittleEndian.AppendUint64(message, lengths)

	return fmt.Sprintf("uv-%x.lock", binary.LittleEndian.AppendUint64(nil, seaHash(message)))
}

// seaHash returns the SeaHash of message with the default seeds.
func seaHash(message []byte) uint64 {
	lanes := [4]uint64{0x16f11fe89b0d677c, 0xb480a793d8e6c86c, 0x6fe2e5aaf078ebc9, 0x14f994a4c5259381}
	for i := 0; i < len(message); i += 8 {
		var word [8]byte
		copy(word[:], message[i:])

		lane := &lanes[i/8%4]
		*lane = diffuse(*lane ^ binary.LittleEndian.Uint64(word[:]))
	}
	return diffuse(lanes[0] ^ lanes[1] ^ lanes[2] ^ lanes[3] ^ uint64(len(message)))
}

func diffuse(x uint64) uint64 {
	const prime = 0x6eed0e9da4d94a4f

	x *= prime
	x ^= x >> 32 >> (x >> 60)
	return x * prime
}
