package content

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/backoff"
	"github.com/scagent/scagent/tasks/startup"
	"github.com/scagent/scagent/tasks/store/blob"
)

const (
	// renewInterval is the longest time between two requests to a holder. One that has restarted gets its pins again
	// within blob.FreshTime.
	renewInterval = blob.FreshTime / 4
	// pinDelay gathers the changes for one request.
	pinDelay = 100 * time.Millisecond
	// pinTimeout limits a request.
	pinTimeout = time.Minute
)

// pinPauses follow requests that have failed.
var pinPauses = backoff.Pauses{First: time.Second, Max: renewInterval}

// wanted has the contents with holders that jobs of this node wait for. A goroutine for each holder pins them there.
type wanted struct {
	ctx  context.Context // ends with close, under mu
	stop context.CancelFunc
	wg   startup.Group

	mu       sync.Mutex
	byHolder map[string]*wantedSet
}

// wantedSet has the wanted contents of one holder.
type wantedSet struct {
	byHash  map[string]wantedContent // guarded by wanted.mu
	changed chan struct{}            // cap 1
}

type wantedContent struct {
	size   int64
	holds  int
	supply supply
}

func (w *wanted) open() {
	w.ctx, w.stop = context.WithCancel(context.Background())
	w.byHolder = map[string]*wantedSet{}
}

// close leaves the pins at the holders, for the next start of this master.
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

// want adds n holds to a content with a holder. It does not block.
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
		set.byHash[c.Blob] = wantedContent{size: c.Size, holds: holds, supply: set.byHash[c.Blob].supply}
	} else {
		delete(set.byHash, c.Blob)
	}

	select {
	case set.changed <- struct{}{}:
	default:
	}
}

// keepPinned sends the changes of a set to its holder, until the set is empty.
func (s *Store) keepPinned(holder string, set *wantedSet) {
	w := &s.wanted
	pinned := map[string]bool{}
	failures := 0

	for wake.Wait(w.ctx, time.After(pinDelay)) {
		change := w.catchUp(pinned, set)
		change.Master = s.Node

		pause := renewInterval
		if err := s.sendPins(holder, change); err != nil {
			clear(pinned)
			failures++
			pause = pinPauses.Nth(failures)
		} else {
			failures = 0
		}

		if len(pinned) == 0 {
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

// catchUp makes pinned equal to a set, and returns the change.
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

func (s *Store) sendPins(holder string, c *pinChange) error {
	if holder == s.Node {
		return s.changePins(c)
	}

	ctx, cancel := context.WithTimeout(s.wanted.ctx, pinTimeout)
	defer cancel()

	body, _ := json.Marshal(c) // it has only texts
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+holder+PinsPath, bytes.NewReader(body))
	if err != nil {
		return err
	}

	res, err := s.Client.Transport.RoundTrip(req) // it follows no redirect
	if err != nil {
		return err
	}
	defer res.Body.Close()

	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("host %s responded with %s", holder, res.Status)
	}
	return nil
}
