package missed

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// The -image-exclude paths aren't sent with the job. They are stored in the user's cache directory
// instead, where a later command such as fetch can find them.

// maxAge is how long a list of excluded paths is kept. It matches how long an unused installation
// stays in the cached snapshot.
const maxAge = 30 * 24 * time.Hour

// listOf returns the file that lists the excluded paths of the image with the given digest, or ""
// if the user has no cache directory.
func listOf(digest string) string {
	cache, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(cache, "scagent", "mine-excluded", fmt.Sprintf("%.16x", sha256.Sum256([]byte(digest))))
}

// NoteExcluded records the absolute paths that the latest job excluded from the image with the
// given digest. It ignores errors, which at worst cause a needless warning.
func NoteExcluded(digest string, paths []string) {
	list := listOf(digest)
	if list == "" {
		return
	}
	if len(paths) == 0 {
		os.Remove(list)
		return
	}

	dir := filepath.Dir(list)
	others, _ := os.ReadDir(dir)
	for _, other := range others {
		if info, err := other.Info(); err == nil && time.Since(info.ModTime()) > maxAge {
			os.Remove(filepath.Join(dir, other.Name()))
		}
	}

	os.MkdirAll(dir, 0o700)
	os.WriteFile(list, []byte(strings.Join(paths, "\x00")), 0o600)
}

func excludedFrom(digest string) []string {
	text, _ := os.ReadFile(listOf(digest))
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == 0 })
}
