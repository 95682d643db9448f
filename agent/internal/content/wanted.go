package content

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/leftover"
	"github.com/scagent/scagent/tasks/store/startup"
)

const (
	// renewInterval is the longest time between two pin requests to a holder. It ensures that a
	// holder that has restarted gets its pins back within blob.FreshTime.
	renewInterval = blob.FreshTime / 4
	// pinDelay is how long changes are collected before they are sent in one request.
	pinDelay = 100 * time.Millisecond
	// pinTimeout is the timeout for one pin request.
	pinTimeout = time.Minute
)

// pinPauses is the backoff after a failed pin request.
var pinPauses = backoff.Pauses{First: time.Second, Max: renewInterval}

// wanted tracks the temporary files that this node's jobs need. One goroutine per holder keeps them
// pinned there.
type wanted struct {
	ctx  context.Context // canceled by close, with mu held
	stop context.CancelFunc
	wg   startup.Group

	mu       sync.Mutex
	byHolder map[string]*wantedSet
}

// wantedSet lists the temporary files that this node needs from one holder.
type wantedSet struct {
	byHash  map[string]wantedContent // guarded by wanted.mu
	changed chan struct{}            // cap 1
}

type wantedContent struct {
	size  int64
	holds int
}

func (w *wanted) open() {
	w.ctx, w.stop = context.WithCancel(context.Background())
	w.byHolder = map[string]*wantedSet{}
}

// close stops the goroutines. It leaves the pins on the holders, so that the files are still there
// when this master restarts.
func (w *wanted) close() {
	w.mu.Lock()
	if w.stop != nil {
		w.stop()
	}
	w.mu.Unlock()

	w.wg.Wait()
}

// find returns a wanted content by its hash.
func (w *wanted) find(hash string) (tasks.Content, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for holder, set := range w.byHolder {
		if c, ok := set.byHash[hash]; ok {
			return tasks.Content{Blob: hash, Size: c.size, Holder: holder}, true
		}
	}
	return tasks.Content{}, false
}

// want adds n, which may be negative, to the reference count of the temporary file c. The file is
// pinned on its holder while the count is positive. want doesn't block.
func (s *Store) want(c *tasks.Content, n int) {
	w := &s.wanted
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.ctx.Err() != nil || !tasks.IsHash(c.Blob) {
		return
	}

	holder := c.Holder
	set := w.byHolder[holder]
	if set == nil {
		set = &wantedSet{byHash: map[string]wantedContent{}, changed: make(chan struct{}, 1)}
		w.byHolder[holder] = set
		w.wg.Go(func() { s.keepPinned(holder, set) })
	}

	if holds := set.byHash[c.Blob].holds + n; holds > 0 {
		set.byHash[c.Blob] = wantedContent{size: c.Size, holds: holds}
	} else {
		delete(set.byHash, c.Blob)
	}

	select {
	case set.changed <- struct{}{}:
	default:
	}
}

// keepPinned sends the changes of a set to its holder, until the set is empty and the holder has
// dropped its pins, either on request or because they have expired.
func (s *Store) keepPinned(holder string, set *wantedSet) {
	w := &s.wanted
	pinned := map[string]bool{}
	failures := 0
	var expiry time.Time // when the holder drops the pins by itself, at the latest

	for wake.Wait(w.ctx, time.After(pinDelay)) {
		change := w.catchUp(pinned, set)
		change.Master = s.Node
		if len(pinned) > 0 {
			expiry = time.Now().Add(pinTime)
		}

		pause := renewInterval
		err := s.sendPins(w.ctx, holder, change)
		if err != nil {
			clear(pinned)
			failures++
			pause = pinPauses.Nth(failures)
		} else {
			failures = 0
		}

		mayHavePins := len(pinned) > 0 || err != nil && time.Now().Before(expiry)
		if !mayHavePins {
			if ended := w.endIfEmpty(holder); ended {
				return
			}
		}

		select {
		case <-set.changed:
		case <-time.After(pause):
		case <-w.ctx.Done():
		}
	}
}

// catchUp updates pinned to match set, and returns the difference as a change to send to the
// holder.
func (w *wanted) catchUp(pinned map[string]bool, set *wantedSet) *pinChange {
	w.mu.Lock()
	defer w.mu.Unlock()

	select {
	case <-set.changed:
	default:
	}

	c := &pinChange{Reset: len(pinned) == 0}
	for hash := range set.byHash {
		if !pinned[hash] {
			pinned[hash] = true
			c.Add = append(c.Add, hash)
		}
	}
	for hash := range pinned {
		if set.byHash[hash].holds == 0 {
			delete(pinned, hash)
			c.Remove = append(c.Remove, hash)
		}
	}
	return c
}

// endIfEmpty removes the set of a holder if it is empty, and reports whether it was.
func (w *wanted) endIfEmpty(holder string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	if len(w.byHolder[holder].byHash) > 0 {
		return false
	}
	delete(w.byHolder, holder)
	return true
}

// UnprotectLeftovers tells holder that a failed task's changes have been fetched. If the request
// fails, the protection just lasts longer.
func (s *Store) UnprotectLeftovers(ctx context.Context, holder string, set leftover.Set) {
	s.sendPins(ctx, holder, &pinChange{Fetched: set})
}

func (s *Store) sendPins(ctx context.Context, holder string, c *pinChange) error {
	if holder == s.Node {
		return s.changePins(c)
	}

	ctx, cancel := context.WithTimeout(ctx, pinTimeout)
	defer cancel()

	body, _ := json.Marshal(c) // can't fail for this type
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+holder+PinsPath, bytes.NewReader(body))
	if err != nil {
		return err
	}

	res, err := s.Client.Transport.RoundTrip(req) // unlike Do, this follows no redirects
	if err != nil {
		return err
	}
	defer res.Body.Close()

	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("host %s responded with %s", holder, res.Status)
	}
	return nil
}
