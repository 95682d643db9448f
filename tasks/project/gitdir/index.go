package gitdir

import (
	"bytes"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/binary"
)

// StagesSame reports whether the git index files a and b have the same names, modes, objects and
// flags. It ignores times and inodes, which git status refreshes. It returns false if either index
// cannot be parsed.
func StagesSame(a, b []byte) bool {
	for _, hashBytes := range []int{sha1.Size, sha256.Size} {
		if staged := stagedIn(a, hashBytes); staged != nil {
			return bytes.Equal(staged, stagedIn(b, hashBytes))
		}
	}
	return false
}

// The layout of an index, see gitformat-index(5).
const (
	headBytes    = 12
	modeOffset   = 24
	hashOffset   = 40
	flagBytes    = 2
	extendedFlag = 0x4000
	lengthMask   = 0xfff
)

// stagedIn returns a git index without its cached file information, such as times and inodes, and
// without its optional extensions. It returns nil if the index is invalid.
func stagedIn(index []byte, hashBytes int) []byte {
	if len(index) < headBytes+hashBytes || !bytes.HasPrefix(index, []byte("DIRC")) {
		return nil
	}
	version := binary.BigEndian.Uint32(index[4:])

	staged := bytes.Clone(index[:headBytes])
	rest := index[headBytes : len(index)-hashBytes]
	for range binary.BigEndian.Uint32(index[8:]) {
		end := endOfEntry(rest, version, hashBytes)
		if end == 0 || end > len(rest) {
			return nil
		}

		staged = append(staged, rest[modeOffset:modeOffset+4]...)
		staged = append(staged, rest[hashOffset:end]...)
		rest = rest[end:]
	}
	return appendRequiredExtensions(staged, rest)
}

// endOfEntry returns the length of the entry at the beginning of b, or 0.
func endOfEntry(b []byte, version uint32, hashBytes int) int {
	name := hashOffset + hashBytes + flagBytes
	if len(b) < name {
		return 0
	}

	flags := binary.BigEndian.Uint16(b[name-flagBytes:])
	if flags&extendedFlag != 0 {
		name += flagBytes
	}
	if version >= 4 { // a varint says how much of the previous name is dropped
		_, width := binary.Uvarint(b[min(name, len(b)):])
		name += max(width, 0)
	}

	length := bytes.IndexByte(b[min(name, len(b)):], 0)
	switch {
	case length < 0:
		return 0
	case version >= 4:
		return name + length + 1
	case min(length, lengthMask) != int(flags&lengthMask):
		return 0
	}
	return (name + length + 8) &^ 7
}

// appendRequiredExtensions appends the required index extensions in rest to staged. They are the
// ones with a lowercase name, such as "link" for a split index. It returns nil if rest is invalid.
func appendRequiredExtensions(staged, rest []byte) []byte {
	for len(rest) > 0 {
		if len(rest) < 8 {
			return nil
		}

		end := 8 + uint64(binary.BigEndian.Uint32(rest[4:]))
		if end > uint64(len(rest)) {
			return nil
		}
		if rest[0] >= 'a' {
			staged = append(staged, rest[:end]...)
		}
		rest = rest[end:]
	}
	return staged
}
