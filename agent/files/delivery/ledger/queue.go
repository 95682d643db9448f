package ledger

import (
	"fmt"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// All syncs of a delivery use one of these. Only tests replace them.
var (
	// SyncFiles makes files and directories durable, with all directories above them.
	SyncFiles = fsutil.SyncGroup
	// SyncListed makes just these files and directories durable.
	SyncListed = fsutil.SyncListed
)

// SyncBelow is SyncFiles for paths in a directory whose own name is durable, or does not matter. top may be empty.
func SyncBelow(top string, paths []string) error {
	if top == "" {
		return SyncFiles(paths)
	}
	return SyncListed(fsutil.WithParents(paths, top))
}

const (
	// gatherTime is how long a group collects deliveries, unless somebody waits for it.
	gatherTime = 200 * time.Millisecond
	// maxUnsyncedPaths is how many paths may wait. With more, the receiver waits for the disk.
	maxUnsyncedPaths = 100_000
)

// queue syncs deliveries in groups, in the background, and then writes their lines.
type queue struct {
	mu      sync.Mutex // is not held over I/O
	open    *group     // takes the next delivery; may be nil
	newest  *group     // open, or else the one that is being synced; nil: the queue is idle
	failure error      // stays, because a second sync would not report the loss again
}

type group struct {
	paths map[string][]string // by Delivery.Top
	count int                 // of the paths
	lines []line
	then  []func()

	hurried chan struct{} // has a value if somebody waits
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

// store syncs a group after the one before it, which may be nil.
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

	write(g.lines, false) // without a line, the files are compared again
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
