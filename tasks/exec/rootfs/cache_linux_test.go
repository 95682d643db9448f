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

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/budget"
)

// fakeCache returns a cache in which each layer takes a second.
func fakeCache(t *testing.T, dir string) (c *Cache, applied *int) {
	c = New(Config{Dir: dir, Budget: budget.New(budget.Config{Bytes: 1 << 30}), Temporary: true})
	t.Cleanup(c.Close)

	applied = new(int)
	c.apply = func(ctx context.Context, o *order, layer io.Reader) (report, error) {
		*applied++
		io.Copy(io.Discard, layer)

		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
		return report{}, ctx.Err()
	}
	return c, applied
}

func use(t *testing.T, c *Cache, names ...string) {
	t.Helper()

	var layers [][]byte
	for _, name := range names {
		layers = append(layers, []byte(name))
	}
	acquire(t, c, layers...).Release()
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

		_, err := c.Acquire(t.Context(), &second, v)
		if err != nil || *applied != 2 || !slices.Contains(steps, "is unpacking layer 2 of 2") {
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

		if _, err := c.Acquire(ctx, a, v); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Acquire = %v, want the error of the context", err)
		}
		synctest.Wait()
		wantLayers(t, c, 0)
	})
}

func TestImagesShareTheirLowerLayers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, applied := fakeCache(t, t.TempDir())
		use(t, c, "base", "1")
		use(t, c, "base", "2")
		if s := c.Stats(); *applied != 3 || s.Images != 2 {
			t.Errorf("%d layers applied, %+v; want 3 layers of 2 images", *applied, s)
		}

		use(t, c, "another base", "2")
		wantLayers(t, c, 5)
	})
}

func TestNextAgentKeepsLayersAndRemovesImagesOfRelease4(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		earlier, _ := fakeCache(t, dir)
		use(t, earlier, "1")

		for _, name := range []string{"tmp-killed", strings.Repeat("a", 64)} {
			os.MkdirAll(filepath.Join(dir, name, "root"), 0o700)
			os.WriteFile(filepath.Join(dir, name, "size"), []byte("100"), 0o600)
		}

		c, applied := fakeCache(t, dir)
		c.Trim()
		wantLayers(t, c, 1)

		use(t, c, "1")
		if *applied != 0 {
			t.Errorf("%d layers applied, want none", *applied)
		}
	})
}

func TestWaitingAttemptFetchesALayerThatAnotherCannot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := fakeCache(t, t.TempDir())
		first, v := attemptWith([]byte("1"))
		first.Open = func(context.Context, *tasks.Content) (io.ReadCloser, error) {
			time.Sleep(time.Second)
			return nil, errors.New("the master is gone")
		}

		go c.Acquire(t.Context(), first, v)
		synctest.Wait()
		use(t, c, "1")
	})
}

func TestCacheDeletedDuringUnpackingIsFilledAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := fakeCache(t, t.TempDir())
		time.AfterFunc(1500*time.Millisecond, func() { os.RemoveAll(c.cfg.Dir) })

		use(t, c, "1", "2")
		wantLayers(t, c, 2)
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
		_, err := c.Acquire(t.Context(), a, v)
		if tries != 2 || err == nil || !strings.Contains(err.Error(), "state directory is full") {
			t.Errorf("Acquire = %v after %d tries, want a full disk after 2", err, tries)
		}
		wantLayers(t, c, 0)
	})
}
