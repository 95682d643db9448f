// Package leftover names the blobs in which a worker keeps the changes of a failed task.
//
// Those changes can be a build directory with gigabytes in thousands of files. The failure must be
// reported without reading them, and its message has no space to list them. So these blobs aren't
// named by their hashes. The blobs of one attempt form a set, whose names share a random prefix,
// and the rest of a name is derived from the file's path. Whoever knows one name of a set can
// therefore ask for any of its files.
package leftover

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/scagent/scagent/tasks"
)

const (
	// prefix is too long for a real hash to start with it.
	prefix = "1ef70000000000000000"

	randomBytes = 12
	setLength   = len(prefix) + 2*randomBytes
)

// Set is the common prefix of the names of one attempt's blobs.
type Set string

// NewSet returns a random Set.
func NewSet() Set {
	var random [randomBytes]byte
	rand.Read(random[:])
	return Set(prefix + hex.EncodeToString(random[:]))
}

// SetOf returns the Set that a blob belongs to, or "" for any other kind of blob.
func SetOf(blob string) Set {
	if !strings.HasPrefix(blob, prefix) || !tasks.IsHash(blob) {
		return ""
	}
	return Set(blob[:setLength])
}

// Blob returns the name of the blob for a file of the project. It looks like a hash.
func (s Set) Blob(file string) string {
	sum := sha256.Sum256([]byte(file))
	return string(s) + hex.EncodeToString(sum[:])[len(s):]
}
