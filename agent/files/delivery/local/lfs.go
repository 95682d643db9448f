package local

import (
	"io"
	"os"
	"strconv"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// A Git LFS pointer has at least its three required lines, and the specification limits its size.
const (
	minPointerBytes = 100
	maxPointerBytes = 1024
)

// pointerSyntax matches the start of a pointer, and captures the hash and the size. See docs/spec.md
// in the git-lfs repository. Git may have converted the line endings.
var pointerSyntax = text.MustCompile(`^version https://(?:git-lfs|hawser)\.github\.com/spec/v1\r?\n` +
	`(?:ext-.*\n)*oid sha256:([0-9a-f]{64})\r?\nsize ([0-9]+)\r?\n`)

// lfsPointer is the small text file that git stores in place of a file in Git LFS.
type lfsPointer struct {
	sum       string // the SHA-256 of the real file, in hex
	sizeBytes int64
	hasExtra  bool // more text follows, because a task took the pointer for the file and appended to it
}

// lfsPointer parses f as a Git LFS pointer. It returns nil if f isn't one, or can't be read.
func (f *File) lfsPointer() *lfsPointer {
	if f == nil || !f.Mode().IsRegular() || f.Size() < minPointerBytes || f.Size() > maxPointerBytes {
		return nil
	}

	file, err := f.open(os.O_RDONLY)
	if err != nil {
		return nil
	}
	defer file.Close()

	content := make([]byte, f.Size())
	if _, err := io.ReadFull(file, content); err != nil {
		return nil
	}

	match := pointerSyntax.FindStringSubmatch(string(content))
	if match == nil {
		return nil
	}
	size, err := strconv.ParseInt(match[2], 10, 64)
	if err != nil {
		return nil
	}
	return &lfsPointer{sum: match[1], sizeBytes: size, hasExtra: len(match[0]) < len(content)}
}

// pointsTo reports whether p stands for exactly the contents of f. p may be nil.
func (p *lfsPointer) pointsTo(f *File) bool {
	return p != nil && !p.hasExtra && f.Mode().IsRegular() && f.Size() == p.sizeBytes && f.Sum() == p.sum
}
