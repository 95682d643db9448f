package ledger

import (
	"fmt"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// Deliveries sync their results through these functions. Only tests replace them.
var (
	// SyncFiles makes files and directories durable, with all directories above them.
	SyncFiles = fsutil.SyncGroup
	// SyncListed makes just these files and directories durable.
	SyncListed = fsutil.SyncListed
)

// SyncBelow makes paths durable, along with their parent directories up to top. Use it if top's own
// directory entry is already durable, or doesn't matter. If top is empty, all parent directories
// are synced.
func SyncBelow(top string, paths []string) error {
	if top == "" {
		return SyncFiles(paths)
	}
	return SyncListed(fsutil.WithParents(paths, top))
}

const (
	// gatherTime is how long a group collects deliveries, unless somebody waits for it.
	gatherTime = 200 * time.Millisecond
	// maxUnsyncedPaths limits how many paths a group may queue. Beyond that, add blocks until they
	// are synced.
	maxUnsyncedPaths = 100_000
)

// queue syncs the files of deliveries in groups, in the background, and then writes their records
// to the ledger.
type queue struct {
	mu      sync.Mutex // never held during I/O
	open    *group     // the group that the next delivery joins; may be nil
	newest  *group     // open, or else the group being synced; nil if the queue is idle
	failure error      // never cleared, because a second sync wouldn't report the loss again
}

type group struct {
	paths map[string][]string // by Delivery.Top
	count int                 // the total number of paths
	lines []line
	then  []func()

	hurried chan struct{} // signaled to start the sync without waiting for gatherTime
	done    chan struct{}
}

func (g *group) hurry() {
	select {
	case g.hurried <- struct{}{}:
	default:
	}
}

func (q *queue) add(top string, paths []string, lines []line, then func()) {
	if len(paths)+len(lines) == 0 && then == nil {
		return
	}

	q.mu.Lock()
	if q.open == nil {
		q.open = &group{paths: map[string][]string{}, hurried: make(chan struct{}, 1), done: make(chan struct{})}
		go q.store(q.open, q.newest)
		q.newest = q.open
	}

	g := q.open
	g.paths[top] = append(g.paths[top], paths...)
	g.count += len(paths)
	g.lines = append(g.lines, lines...)
	if then != nil {
		g.then = append(g.then, then)
		g.hurry()
	}
	isFull := g.count > maxUnsyncedPaths
	q.mu.Unlock()

	if isFull {
		q.wait()
	}
}

// store syncs g and writes its records. It first waits for the previous group, before, which may be
// nil.
func (q *queue) store(g, before *group) {
	defer close(g.done)

	if before != nil {
		<-before.done
	}
	select {
	case <-g.hurried:
	case <-time.After(gatherTime):
	}

	q.mu.Lock()
	q.open = nil
	err := q.failure
	q.mu.Unlock()

	if err == nil {
		err = g.store()
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	q.failure = err
	if q.newest == g {
		q.newest = nil
	}
}

func (g *group) store() error {
	for top, paths := range g.paths {
		if err := SyncBelow(top, paths); err != nil {
			return fmt.Errorf("can't flush the results to disk: %w", err)
		}
	}

	write(g.lines, false) // if this fails, the files are just compared again
	for _, then := range g.then {
		then()
	}
	return nil
}

func (q *queue) wait() error {
	q.mu.Lock()
	g := q.newest
	q.mu.Unlock()

	if g != nil {
		g.hurry()
		<-g.done
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	return q.failure
}

func (q *queue) isIdle() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.newest == nil && q.failure == nil
}
