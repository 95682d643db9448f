package rootfs

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// fakeCache returns a cache in which each layer takes a second and 100 bytes. It has room for two layers.
func fakeCache(t *testing.T, dir string) (c *Cache, applied *int) {
	c = New(Config{Dir: dir, MaxBytes: 200})
	t.Cleanup(c.Close)

	applied = new(int)
	c.apply = func(ctx context.Context, o *order, layer io.Reader) (report, error) {
		*applied++
		io.Copy(io.Discard, layer)

		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
		return report{Used: usage{Disk: o.Used.Disk + 100}}, ctx.Err()
	}
	return c, applied
}

func use(t *testing.T, c *Cache, layer string) (root string) {
	t.Helper()
	root, release := acquire(t, c, []byte(layer))
	release()
	return root
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func TestUnpackingIsSharedAndOutlastsTheFirstAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, applied := fakeCache(t, t.TempDir())
		first, v := attemptWith([]byte("1"), []byte("2"))
		second := *first
		var steps []string
		second.Preparing = func(step string) { steps = append(steps, step) }

		ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
		defer cancel()
		go c.Acquire(ctx, first, v)
		synctest.Wait()

		_, _, err := c.Acquire(t.Context(), &second, v)
		if err != nil || *applied != 2 || !slices.Contains(steps, "unpacks layer 2 of 2") {
			t.Errorf("Acquire = %v after %d layers, with the steps %q; want 2 layers with their steps", err, *applied, steps)
		}
	})
}

func TestUnpackingStopsWithItsLastAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := fakeCache(t, t.TempDir())
		a, v := attemptWith([]byte("1"))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
		defer cancel()

		if _, _, err := c.Acquire(ctx, a, v); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Acquire = %v, want the error of the context", err)
		}
		synctest.Wait()
		wantEmpty(t, c)
	})
}

func TestNextAgentKeepsOnlyCompleteImages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		earlier, _ := fakeCache(t, dir)
		use(t, earlier, "1")
		half := filepath.Join(dir, tmpPrefix+"killed")
		os.MkdirAll(filepath.Join(half, rootName), 0o700)

		c, applied := fakeCache(t, dir)
		c.Trim()
		use(t, c, "1")
		if want := (Stats{Images: 1, Bytes: 100, MaxBytes: 200}); *applied != 0 || exists(half) || c.Stats() != want {
			t.Errorf("%d layers applied, half made: %v, %+v; want none, and %+v", *applied, exists(half), c.Stats(), want)
		}
	})
}

func TestUnusedImagesGoBySizeAndAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := fakeCache(t, t.TempDir())
		held, _ := acquire(t, c, []byte("held"))
		older := use(t, c, "older")
		newer := use(t, c, "newer")
		if !exists(held) || exists(older) || !exists(newer) {
			t.Errorf("held %v, older %v, newer %v; want only the older one evicted", exists(held), exists(older), exists(newer))
		}

		time.Sleep(DefaultMaxAge + time.Second)
		c.Trim()
		if !exists(held) || exists(newer) {
			t.Errorf("held %v, newer %v; want only the image in use", exists(held), exists(newer))
		}
	})
}

func TestFullDiskEvictsAndThenFailsWithOneLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := fakeCache(t, t.TempDir())
		use(t, c, "unused")

		tries := 0
		c.apply = func(context.Context, *order, io.Reader) (report, error) {
			tries++
			return report{Problem: diskFull}, nil
		}

		a, v := attemptWith([]byte("1"))
		_, _, err := c.Acquire(t.Context(), a, v)
		if tries != 2 || err == nil || !strings.Contains(err.Error(), "state directory is full") {
			t.Errorf("Acquire = %v after %d tries, want a full disk after 2", err, tries)
		}
		wantEmpty(t, c)
	})
}
