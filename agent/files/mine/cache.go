package mine

import (
	"os"
	"path/filepath"

	"github.com/scagent/scagent/agent/files/mine/internal/frozen"
)

// Kept is the frozen copy of one directory.
type Kept = frozen.Kept

// storeDir returns the directory of the frozen copies, or "".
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

// List returns the frozen copies of a user.
func List(getenv func(string) string) []Kept {
	if dir := storeDir(getenv); dir != "" {
		return frozen.List(dir)
	}
	return nil
}

// Remove removes a frozen copy, unless a command is freezing programs. Jobs keep the packs that they have.
func Remove(k Kept) error {
	store, err := frozen.TryOpen(filepath.Dir(k.Dir))
	if err != nil {
		return err
	}
	defer store.Close()

	return os.RemoveAll(k.Dir)
}
