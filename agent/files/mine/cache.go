package mine

import (
	"os"
	"path/filepath"

	"github.com/scagent/scagent/agent/files/mine/internal/frozen"
)

// Kept describes the cached copy of one directory in the snapshot.
type Kept = frozen.Kept

// storeDir returns the directory in which the snapshot is cached, or "" if the user has no cache
// directory.
func storeDir(getenv func(string) string) string {
	caches := getenv("XDG_CACHE_HOME")
	if home := getenv("HOME"); caches == "" && home != "" {
		caches = filepath.Join(home, ".cache")
	}

	if !filepath.IsAbs(caches) {
		return ""
	}
	return filepath.Join(caches, "scagent", Name)
}

// List returns the cached copies that make up the user's snapshots. getenv is used to find the
// cache directory.
func List(getenv func(string) string) []Kept {
	if dir := storeDir(getenv); dir != "" {
		return frozen.List(dir)
	}
	return nil
}

// Remove deletes a cached copy. It fails if another command is taking a snapshot. Jobs that were
// already submitted keep their data.
func Remove(k Kept) error {
	store, err := frozen.TryOpen(filepath.Dir(k.Dir))
	if err != nil {
		return err
	}
	defer store.Close()

	return os.RemoveAll(k.Dir)
}
