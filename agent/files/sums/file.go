package sums

import (
	"crypto/sha256"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/tasks"
)

// Store writes v to file with a checksum, and does nothing if file is "". The file is only a cache,
// so errors are ignored.
func Store(file string, v any) {
	b, err := tasks.PackUTC(v)
	if err != nil || file == "" {
		return
	}

	check := sha256.Sum256(b)
	os.MkdirAll(filepath.Dir(file), 0o700)
	os.WriteFile(file, append(check[:], b...), 0o600)
}

// Load reads a value that Store wrote into v. It leaves v unchanged if the file is missing or
// damaged, for example by two concurrent writers.
func Load(file string, v any) {
	b, _ := os.ReadFile(file)
	if len(b) > sha256.Size && sha256.Sum256(b[sha256.Size:]) == [sha256.Size]byte(b) {
		tasks.Unpack(b[sha256.Size:], v)
	}
}
