package prefetch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
)

const large = 10 << 20

// store is a Cache in which each download takes a second.
type store struct {
	mu        sync.Mutex
	blobs     map[string]int64
	diskBytes int64         // free without the blobs
	connect   time.Duration // how long a download waits for its first byte
	began     sync.Map      // of the downloads, by hash
	failures  int           // of the next downloads
}

func (s *store) Has(hash string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.blobs[hash] > 0
}

func (s *store) Arrived(hash string) int64 {
	began, ok := s.began.Load(hash)
	if !ok {
		return 0
	}
	return int64(large * max(0, time.Since(began.(time.Time))-s.connect).Seconds())
}

func (s *store) Evict(hash string) { s.change(func() { delete(s.blobs, hash) }) }
func (s *store) Settle()           {}
func (s *store) Limit() int64      { return 10 * large }

func (s *store) FreeBytes() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()

	free := s.diskBytes
	for _, size := range s.blobs {
		free -= size
	}
	return free
}

func (s *store) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *store) open(ctx context.Context, _ string, c *tasks.Content, _ blob.Kin) (r io.ReadCloser, err error) {
	r = io.NopCloser(strings.NewReader(""))
	if s.Has(c.Blob) {
		return r, nil
	}

	s.began.Store(c.Blob, time.Now())
	select {
	case <-time.After(s.connect + time.Second):
	case <-ctx.Done():
		return nil, ctx.Err()
	}

	s.change(func() {
		if s.failures > 0 {
			s.failures--
			err = errors.New("the connection broke")
			return
		}
		s.blobs[c.Blob] = c.Size
	})
	return r, err
}

type rig struct {
	*store
	t *testing.T
	f *Fetcher
}

func inRig(t *testing.T, test func(r rig)) {
	synctest.Test(t, func(t *testing.T) {
		s := &store{blobs: map[string]int64{}, diskBytes: 1000 * large}
		f := New(s, s.open)
		defer f.Close()
		test(rig{s, t, f})
	})
}

func keyOf(name string) Key { return Key{Task: tasks.ID{name[0]}} }

// want adds tasks with one large input each.
func (r rig) want(u Urgency, names ...string) {
	for _, name := range names {
		r.f.Want(keyOf(name), u, []tasks.Content{{Blob: name, Size: large}}, noKin)
	}
	synctest.Wait()
}

// run opens an input as a runner does.
func (r rig) run(name string, size int64) {
	r.t.Helper()
	if _, err := r.f.Open(r.t.Context(), "", &tasks.Content{Blob: name, Size: size}, blob.Kin{}); err != nil {
		r.t.Fatal(err)
	}
}

// hasAfter checks the contents of the store after some time.
func (r rig) hasAfter(d time.Duration, want string) {
	r.t.Helper()
	time.Sleep(d)
	synctest.Wait()

	r.mu.Lock()
	defer r.mu.Unlock()
	if got := strings.Join(slices.Sorted(maps.Keys(r.blobs)), " "); got != want {
		r.t.Errorf("the store has %q, want %q", got, want)
	}
}

func TestLargeInputsArriveOneByOneInOrderOfNeed(t *testing.T) {
	inRig(t, func(r rig) {
		r.want(Announced, "a", "b")
		r.want(Queued, "c")
		r.hasAfter(time.Second, "a")
		r.hasAfter(time.Second, "a c")
		r.hasAfter(time.Second, "a b c")
	})
}

func TestNextDownloadConnectsBeforeTheEndOfALargeOne(t *testing.T) {
	inRig(t, func(r rig) {
		r.connect = 300 * time.Millisecond
		r.want(Announced, "a", "b")
		r.hasAfter(2250*time.Millisecond, "a")
		r.hasAfter(100*time.Millisecond, "a b")
	})
}

func TestNeededInputInterruptsLaterOne(t *testing.T) {
	inRig(t, func(r rig) {
		r.want(Announced, "later")
		time.Sleep(time.Second / 2)

		r.want(Running, "now")
		r.run("now", large)
		r.hasAfter(0, "now")
		r.hasAfter(time.Second, "later now")
	})
}

func TestRunnerContinuesDownloadOfItsInput(t *testing.T) {
	inRig(t, func(r rig) {
		start := time.Now()
		r.want(Announced, "a")
		time.Sleep(time.Second / 2)

		r.want(Running, "a")
		r.run("a", large)
		if took := time.Since(start); took != time.Second {
			r.t.Errorf("the input arrived after %v, want 1s", took)
		}

		r.f.Forget(keyOf("a"))
		r.hasAfter(0, "a")
	})
}

func TestSmallInputsShareRoundTrips(t *testing.T) {
	inRig(t, func(r rig) {
		var small []tasks.Content
		for i := range 2 * maxDownloads {
			small = append(small, tasks.Content{Blob: fmt.Sprint(i), Size: 1000})
		}

		start := time.Now()
		r.f.Want(keyOf("a"), Running, small, noKin)
		for _, c := range small {
			r.run(c.Blob, c.Size)
		}
		if took := time.Since(start); took != 2*time.Second {
			r.t.Errorf("%d small inputs took %v, want 2s", len(small), took)
		}
	})
}

func TestInputsTakeAtMostHalfOfTheCache(t *testing.T) {
	inRig(t, func(r rig) {
		r.want(Announced, "a", "b", "c", "d", "e", "f")
		r.hasAfter(time.Minute, "a b c d e")

		r.run("a", large)
		r.hasAfter(time.Second, "a b c d e f")
	})
}

func TestInputsYieldToTaskThatFillsTheDisk(t *testing.T) {
	inRig(t, func(r rig) {
		r.change(func() { r.diskBytes = 25 * large })
		r.want(Announced, "a", "b", "c")
		r.hasAfter(time.Minute, "a b")

		r.change(func() { r.diskBytes = 15 * large })
		r.hasAfter(diskInterval, "a")

		r.change(func() { r.diskBytes = large })
		r.hasAfter(diskInterval, "")
	})
}

func TestInputsYieldToInputThatNeedsTheDisk(t *testing.T) {
	inRig(t, func(r rig) {
		r.change(func() { r.diskBytes = 10 * large })
		r.want(Announced, "a")
		r.hasAfter(time.Minute, "a")

		r.run("huge", 5*large)
		r.hasAfter(0, "huge")
	})
}

func TestWithdrawalStopsAndRemovesInputs(t *testing.T) {
	inRig(t, func(r rig) {
		r.want(Queued, "a")
		r.want(Announced, "b", "c")
		r.hasAfter(2500*time.Millisecond, "a b")

		r.f.WithdrawAll(func(string) bool { return true })
		r.hasAfter(time.Minute, "a")
	})
}

func TestRunnerRepeatsFailedDownload(t *testing.T) {
	inRig(t, func(r rig) {
		r.failures = 1
		r.want(Announced, "a", "b")
		r.hasAfter(time.Minute, "b")

		r.run("a", large)
		r.hasAfter(0, "a b")
	})
}

func noKin(*tasks.Content) blob.Kin { return blob.Kin{} }
