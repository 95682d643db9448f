package delivery

import (
	"os"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// TestMain keeps the ledger and the saved files out of the user's cache.
func TestMain(m *testing.M) {
	cache, err := os.MkdirTemp("", "cache")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(cache)

	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		os.Setenv(name, cache)
	}
	suite.Run(m)
}

// newReceiver returns a receiver that is synced at the end of the test.
func newReceiver(t *testing.T, c Config) *Receiver {
	r := New(c)
	t.Cleanup(func() { r.Sync() })
	return r
}
