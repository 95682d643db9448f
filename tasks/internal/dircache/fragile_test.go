package dircache

import (
	"context"
	"os"
	"path/filepath"
	"testing"
)

func TestFragileEntriesSurviveCloseButNoCrash(t *testing.T) {
	cfg := Config{Dir: filepath.Join(t.TempDir(), "cache"), Fragile: true}

	// use opens the cache as a new agent does, and reports whether it had to build the entry.
	use := func() (c *Cache, wasBuilt bool) {
		c = New(cfg)
		hold, err := c.Acquire(t.Context(), &Request{Key: "k", Build: func(_ context.Context, b *Build) error {
			wasBuilt = true
			return os.WriteFile(filepath.Join(Kept(b.Dir()), "file"), []byte("x"), 0o600)
		}})
		if err != nil {
			t.Fatal(err)
		}

		hold.Release()
		c.wg.Wait()
		return c, wasBuilt
	}

	first, _ := use()
	first.Close()

	if _, wasBuilt := use(); wasBuilt {
		t.Error("the entry was lost by a clean restart")
	}
	if _, wasBuilt := use(); !wasBuilt {
		t.Error("the entry survived a crash")
	}
}
