package local

import (
	"io"
	"os"
	"path/filepath"
	"strconv"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// maxPointerBytes is the limit in the specification of Git LFS. The pointers of git-annex are shorter.
const maxPointerBytes = 1024

// These match the start of a pointer. Git may have converted the line endings.
var (
	// lfsPointer captures the hash and the size. See docs/spec.md in the git-lfs repository.
	lfsPointer = text.MustCompile(`^version https://(?:git-lfs|hawser)\.github\.com/spec/v1\r?\n` +
		`(?:ext-.*\n)*oid sha256:([0-9a-f]{64})\r?\nsize ([0-9]+)\r?\n`)

	// annexPointer captures the key of an unlocked file of git-annex.
	annexPointer = text.MustCompile(`^/annex/objects/([A-Z0-9_]+-\S*-\S+)(?:\r?\n|$)`)
)

var (
	// annexLink matches the target of a locked file of git-annex, and captures its key.
	annexLink = text.MustCompile(`(?:^|/)\.git/(?:.+/)?annex/objects/.+/([^/]+)$`)

	// annexKey captures the size and the hash in a key of git-annex's default kind.
	annexKey = text.MustCompile(`^SHA256E?-s([0-9]+)--([0-9a-f]{64})`)
)

// pointer is what git stores in place of a file in Git LFS or git-annex.
type pointer struct {
	sum       string // the SHA-256 of the real file, in hex; empty if the pointer has another hash
	sizeBytes string // in decimal
	hasExtra  bool   // more text follows, because a task took the pointer for the file and appended to it
}

// pointer parses f as a pointer file. It returns nil if f isn't one, or can't be read.
func (f *File) pointer() *pointer {
	if f == nil || !f.Mode().IsRegular() || f.Size() > maxPointerBytes {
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

	if match := lfsPointer.FindStringSubmatch(string(content)); match != nil {
		return &pointer{sum: match[1], sizeBytes: match[2], hasExtra: len(match[0]) < len(content)}
	}
	if match := annexPointer.FindStringSubmatch(string(content)); match != nil {
		p := pointerForKey(match[1])
		p.hasExtra = len(match[0]) < len(content)
		return p
	}
	return nil
}

// arrivingPointer returns the pointer that the task has returned in place of data, or nil. A link
// into the store of git-annex counts unless the local store has its target.
func (c *Comparison) arrivingPointer() *pointer {
	if c.Arriving == nil || !c.Arriving.IsLink() {
		return c.Arriving.pointer()
	}

	target := c.Arriving.Sum()
	match := annexLink.FindStringSubmatch(filepath.ToSlash(target))
	if match == nil {
		return nil
	}
	if _, err := os.Stat(filepath.Join(filepath.Dir(c.Path), target)); err == nil {
		return nil
	}
	return pointerForKey(match[1])
}

func pointerForKey(key string) *pointer {
	if match := annexKey.FindStringSubmatch(key); match != nil {
		return &pointer{sum: match[2], sizeBytes: match[1]}
	}
	return &pointer{}
}

// pointsTo reports whether p stands for exactly the contents of f. p may be nil.
func (p *pointer) pointsTo(f *File) bool {
	if p == nil || p.hasExtra || !f.Mode().IsRegular() {
		return false
	}
	return strconv.FormatInt(f.Size(), 10) == p.sizeBytes && f.Sum() == p.sum
}
