package state

import (
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// Identity identifies a node. ID is the hash of Key, which is stored in the state directory. Boot
// identifies one start of the node, and increases with each start.
type Identity struct {
	Key  ed25519.PrivateKey
	ID   string // 26 characters of base32
	Boot string // base 36
}

// LoadIdentity reads the node's key, or creates it at the first start, and begins a new boot.
func LoadIdentity(dir string) (i Identity, err error) {
	if i.Key, err = loadKey(filepath.Join(dir, "node.key")); err != nil {
		return i, err
	}
	if i.ID, err = secret.NodeID(i.Key.Public()); err != nil {
		return i, err
	}
	i.Boot, err = nextBoot(filepath.Join(dir, "boot"))
	return i, err
}

func loadKey(path string) (ed25519.PrivateKey, error) {
	seed, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		seed = make([]byte, ed25519.SeedSize)
		rand.Read(seed)
		err = home.WriteFile(path, seed, 0o600)
	}
	if err != nil {
		return nil, fmt.Errorf("can't load the agent's key: %w", err)
	}

	if len(seed) != ed25519.SeedSize {
		return nil, fmt.Errorf("the key file %s is damaged (%d bytes, expected %d); hint: move it away, which gives this host a new ID", path, len(seed), ed25519.SeedSize)
	}
	return ed25519.NewKeyFromSeed(seed), nil
}

// nextBoot returns the time in milliseconds, or the last boot plus one if the clock was set back.
func nextBoot(path string) (string, error) {
	now := time.Now().UnixMilli()
	if b, err := os.ReadFile(path); err == nil {
		if last, err := strconv.ParseInt(strings.TrimSpace(string(b)), 36, 64); err == nil && last >= now && last < 1<<50 {
			now = last + 1
		}
	}

	boot := strconv.FormatInt(now, 36)
	err := home.WriteFile(path, []byte(boot+"\n"), 0o600)
	if fsutil.NoSpace(err) { // try overwriting in place; if that fails too, the clock still makes the next boot larger
		err = nil
		if f, ferr := os.OpenFile(path, os.O_WRONLY, 0); ferr == nil {
			f.WriteString(boot) // at least as long as the old value, so it needs no truncation
			f.Close()
		}
	}
	if err != nil {
		return "", fmt.Errorf("boot: %w", err)
	}
	return boot, nil
}
