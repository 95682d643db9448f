package dircache

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
)

func TestReleaseDoesNotWaitForTheSizeOfAMutableEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(Config{Dir: t.TempDir(), Mutable: true, NoSync: true})
		defer c.Close()

		sizes := make(chan int64)
		c.usage = func(string) int64 { return <-sizes }

		// The bubble reports a deadlock if a use waits for the count, which is blocked.
		for range 2 {
			hold, err := c.Acquire(t.Context(), &Request{Key: "a", Build: func(context.Context, *Build) error { return nil }})
			if err != nil {
				t.Fatal(err)
			}
			os.MkdirAll(filepath.Join(Kept(hold.Dir()), "tool", "file"), 0o700)
			hold.Release()
			synctest.Wait()
		}

		go func() {
			sizes <- 1000
			sizes <- 2000
		}()
		if entries := c.Entries(); len(entries) != 1 || entries[0].Bytes != 2000 {
			t.Errorf("Entries() = %+v, want one with the size after the second use", entries)
		}
	})
}
