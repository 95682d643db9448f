package cmdrun

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
)

// maxBuilds is how many hashes of programs a Runner caches. When the cache is full, it is emptied.
const maxBuilds = 1000

// programFile is a program installed on this host.
type programFile struct {
	name string // the name by which the task calls it
	path string
}

// builds remembers the hashes of programs until their files change.
type builds struct {
	mu     sync.Mutex // not held over I/O
	byPath map[string]build
}

type build struct {
	info os.FileInfo
	hash func() string // reads the file once; "" if it is unreadable
}

// describe returns a list such as "jq=HASH sort=HASH", for tasks.Cause.Builds. Each hash covers
// only the executable, without its libraries.
func (b *builds) describe(files []programFile) string {
	var entries []string
	for _, file := range files {
		if hash := b.hashOf(file.path); hash != "" {
			entries = append(entries, file.name+"="+hash)
		}
	}
	return strings.Join(entries, " ")
}

func (b *builds) hashOf(path string) string {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return ""
	}
	return b.entry(path, info).hash()
}

func (b *builds) entry(path string, info os.FileInfo) build {
	b.mu.Lock()
	defer b.mu.Unlock()

	if known, found := b.byPath[path]; found && isUnchanged(known.info, info) {
		return known
	}

	if b.byPath == nil || len(b.byPath) >= maxBuilds {
		b.byPath = map[string]build{}
	}
	b.byPath[path] = build{info: info, hash: sync.OnceValue(func() string { return hashFile(path) })}
	return b.byPath[path]
}

func isUnchanged(before, now os.FileInfo) bool {
	return before.Size() == now.Size() && before.ModTime().Equal(now.ModTime()) && os.SameFile(before, now)
}

func hashFile(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()

	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return ""
	}
	return fmt.Sprintf("%.6x", h.Sum(nil))
}
