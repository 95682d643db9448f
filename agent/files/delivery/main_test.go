package delivery

import (
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestMain(m *testing.M) { suite.Run(m) }

// newReceiver returns a receiver that is synced at the end of the test. It gets a cache directory
// of its own, because the ledger there would make it skip a task that an earlier test delivered.
func newReceiver(t *testing.T, c Config) *Receiver {
	cache := t.TempDir()
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(name, cache)
	}

	r := New(c)
	t.Cleanup(func() { r.Sync() })
	return r
}
