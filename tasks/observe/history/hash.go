package history

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"

	"github.com/scagent/scagent/tasks"
)

// hashBytes is the length to which SHA-256 hashes are truncated in a history.
const hashBytes = 16

// HashBytes returns a truncated SHA-256 of b in hex, with which a checker can verify that the bytes
// were delivered unchanged.
func HashBytes(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:hashBytes])
}

// Hash returns the hash of an outcome. It is the same on the worker, on the master, and in a
// tasks.Result. So it omits the fields that change on the way: the names of files in the blob
// store, and times, which lose their zone.
func Hash(o *tasks.Outcome) string {
	b := make([]byte, 0, 256)
	text := func(s string) { b = append(binary.AppendUvarint(b, uint64(len(s))), s...) }

	b = append(b, byte(o.Code), byte(o.Encoding))
	b = binary.AppendVarint(b, int64(o.Exit))
	text(o.Signal)
	text(o.Text)
	b = binary.AppendUvarint(b, uint64(len(o.Value)))
	b = append(b, o.Value...)
	b = binary.AppendVarint(b, o.StdoutBytes)
	b = binary.AppendVarint(b, o.StderrBytes)

	b = binary.AppendUvarint(b, uint64(len(o.Outputs)))
	for i := range o.Outputs {
		f := &o.Outputs[i]
		text(f.Name)
		b = binary.AppendUvarint(b, uint64(f.Mode))
		b = binary.AppendVarint(b, f.Len())
		if f.Blob == "" {
			b = append(b, f.Inline...)
		}
	}

	b = binary.AppendUvarint(b, uint64(len(o.Steps)))
	for _, s := range o.Steps {
		text(s.Stage)
		text(s.Command)
		text(s.Signal)
		b = binary.AppendVarint(b, int64(s.Exit))
	}
	return HashBytes(b)
}
