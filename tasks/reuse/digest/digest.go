// Package digest identifies the files of a task by their contents, regardless of how they are
// transferred.
package digest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"

	"github.com/scagent/scagent/tasks"
)

// Sum is a SHA-256.
type Sum [sha256.Size]byte

// placeholderMark precedes the sum in a placeholder.
const placeholderMark = "\x00scagent: not sent\x00"

// Placeholder returns a stand-in for a file or tree that has the given sum but was not sent. A task
// with a placeholder can reuse a result, but cannot run.
func Placeholder(sum Sum) tasks.Content {
	return tasks.Content{Inline: append([]byte(placeholderMark), sum[:]...)}
}

// IsPlaceholder reports whether c, which may be nil, is the result of Placeholder.
func IsPlaceholder(c *tasks.Content) bool {
	return c != nil && len(c.Inline) == len(placeholderMark)+sha256.Size && bytes.HasPrefix(c.Inline, []byte(placeholderMark))
}

// OfContent returns the SHA-256 of the data that c refers to, whether c is inline, a blob or a
// placeholder.
func OfContent(c *tasks.Content) Sum {
	if IsPlaceholder(c) {
		return Sum(c.Inline[len(placeholderMark):])
	}
	if sum, _ := hex.DecodeString(c.Blob); len(sum) == sha256.Size {
		return Sum(sum)
	}
	return sha256.Sum256(c.Inline)
}

// OfReader returns the SHA-256 of the next n bytes of r. It stops when ctx is done, because the
// holes of a sparse file can take a long time to hash.
func OfReader(ctx context.Context, r io.Reader, n int64) (Sum, error) {
	const pieceBytes = 1 << 20

	h := sha256.New()
	for ; n > 0 && ctx.Err() == nil; n -= pieceBytes {
		if _, err := io.CopyN(h, r, min(n, pieceBytes)); err != nil {
			return Sum{}, err
		}
	}
	return Sum(h.Sum(nil)), ctx.Err()
}
