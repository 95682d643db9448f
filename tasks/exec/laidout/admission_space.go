package laidout

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/budget"
)

// Disk space is a resource like slots. An attempt claims the space for its files before it downloads
// them, and one that doesn't fit goes back to its master, which decides where and when it runs. Sizes
// are only estimates, so an attempt that has the disk to itself always tries.

const (
	// waitsForSpace is the status of an attempt that can't go back, as in "n2 is waiting for ...".
	waitsForSpace = "is waiting for disk space for the task's files"

	// spaceInterval is how often such an attempt checks the disk.
	spaceInterval = time.Second
)

// ErrNoSpace says that an attempt's files don't fit while the other attempts are running.
var ErrNoSpace = errors.New("the task's files don't fit on the disk while other tasks run")

// NoSpaceError is an ErrNoSpace that says which run is most in the attempt's way.
type NoSpaceError struct {
	Behind tasks.ID // the run for which the space is being saved, or else the one with the largest claim
}

func (e *NoSpaceError) Error() string { return ErrNoSpace.Error() }
func (e *NoSpaceError) Unwrap() error { return ErrNoSpace }

// Need is the disk space that an attempt needs before its program can start.
type Need struct {
	Blobs     map[string]int64 // sizes by hash, of the inputs that aren't on the disk or could be evicted
	CopyBytes int64            // the size of its own copy of the inputs

	Attempt *execution.Attempt
	// MustStay makes the attempt wait for space instead of getting ErrNoSpace, because it can't be
	// given back to its master.
	MustStay bool
}

// claim is the space of a running attempt.
type claim struct {
	run        tasks.ID
	blobs      map[string]int64
	downloaded map[string]int64 // the blobs of its first claim, if it has made a second
	copyBytes  int64
	since      time.Time
	isWritten  bool // the disk's free space reflects it
}

// Claim sets space aside for an attempt until the attempt of ctx ends, or returns ErrNoSpace. A second
// call can raise CopyBytes. c may be nil.
func (c *Cache) Claim(ctx context.Context, n Need) error {
	if c == nil || n.CopyBytes < minWeight && len(n.Blobs) == 0 {
		return nil
	}

	for hasWaited := false; ; hasWaited = true {
		if err := c.gate.tryClaim(ctx, n); err == nil || !n.MustStay {
			return err
		}
		if report := n.Attempt.Waiting; report != nil && !hasWaited {
			report(waitsForSpace)
			defer report("")
		}

		select {
		case <-time.After(spaceInterval):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (g *gate) tryClaim(ctx context.Context, n Need) error {
	id := idOf(n.Attempt)
	wanted := &claim{run: n.Attempt.Run, blobs: n.Blobs, copyBytes: n.CopyBytes, since: time.Now()}

	g.mu.Lock()
	earlier := g.claims[id]
	if earlier != nil && !earlier.isWritten && n.CopyBytes <= earlier.copyBytes {
		g.mu.Unlock()
		return nil
	}

	// A task whose second claim was refused asks for all at once, so that it downloads nothing in vain.
	refused := g.refusalOfLocked(n.Attempt)
	if refused != nil {
		wanted.copyBytes = max(wanted.copyBytes, refused.copyBytes)
	}

	err := g.checkLocked(n.Attempt, wanted)
	if earlier != nil {
		wanted.downloaded = earlier.blobs
	}
	if err == nil {
		g.claims[id] = wanted
		g.refusals = slices.DeleteFunc(g.refusals, func(r *refusal) bool { return r == refused })
	}
	g.mu.Unlock()

	if err == nil && earlier == nil {
		g.dropClaimAtEnd(ctx, id)
	}
	return err
}

// checkLocked returns a *NoSpaceError, and records the refusal, if an attempt can't have a claim now.
func (g *gate) checkLocked(a *execution.Attempt, wanted *claim) error {
	// The running tasks may be waiting for an attempt without a slot, or for a nested call.
	if a.Slots == 0 || a.Task.Depth > 0 {
		return nil
	}

	id := idOf(a)
	bytes := g.newBytesLocked(id, wanted)
	if saver := g.saverLocked(a, bytes); saver != nil {
		g.refuseLocked(a, wanted, false)
		return &NoSpaceError{Behind: saver.run}
	}
	if !g.hasOthersLocked(id) {
		return nil
	}

	room := g.measureLocked(id)
	if room.fits(bytes) {
		return nil
	}

	g.refuseLocked(a, wanted, g.withoutLaterLocked(a, room).fits(bytes))
	return &NoSpaceError{Behind: g.largestRunLocked(id)}
}

// withoutLaterLocked returns what room would be without the attempts that have started since a's task
// was submitted.
func (g *gate) withoutLaterLocked(a *execution.Attempt, room space) space {
	blobs := map[string]int64{}
	hasOlder := false
	for other, c := range g.claims {
		if c.since.Before(a.ID.Time()) {
			hasOlder = true
		} else if other != idOf(a) {
			room.free += c.copyBytes
			maps.Copy(blobs, c.blobs)
			maps.Copy(blobs, c.downloaded)
		}
	}
	for _, size := range blobs {
		room.free += size
	}
	if !hasOlder { // an idle worker tries without the reserve
		room.reserve = 0
	}
	return room
}

// largestRunLocked returns the run of the attempt with the largest copy, other than id.
func (g *gate) largestRunLocked(id attemptID) (run tasks.ID) {
	most := int64(-1)
	for other, c := range g.claims {
		if other != id && c.copyBytes > most {
			run = c.run
			most = c.copyBytes
		}
	}
	return run
}

func (g *gate) dropClaimAtEnd(ctx context.Context, id attemptID) {
	budget.ReleaseAtEnd(ctx, func() {
		g.mu.Lock()
		defer g.mu.Unlock()

		if c := g.claims[id]; c != nil && c.isWritten {
			g.freedAt = time.Now()
		}
		delete(g.claims, id)
	})
}

// IsShared reports whether attempts other than a have claimed space, which they will free. c may be nil.
func (c *Cache) IsShared(a *execution.Attempt) bool {
	if c == nil {
		return false
	}

	c.gate.mu.Lock()
	defer c.gate.mu.Unlock()
	return c.gate.hasOthersLocked(idOf(a))
}

func (g *gate) hasOthersLocked(id attemptID) bool {
	return len(g.claims) > 1 || len(g.claims) == 1 && g.claims[id] == nil
}

// Written reports that the inputs of an attempt are on the disk, or that no more will be written. c
// may be nil.
func (c *Cache) Written(a *execution.Attempt) {
	if c == nil {
		return
	}

	c.gate.mu.Lock()
	defer c.gate.mu.Unlock()

	if own := c.gate.claims[idOf(a)]; own != nil {
		own.isWritten = true
	}
}

func (p *Pass) noteWrittenLocked() {
	if own := p.gate.claims[p.owner]; own != nil && !p.isAhead {
		own.isWritten = true
	}
}

// UseAgain records that a later attempt is running in p's directory, as happens when an interpreter
// stays running between function calls. The worker then isn't idle. p may be nil.
func (p *Pass) UseAgain(ctx context.Context, a *execution.Attempt) {
	if p == nil {
		return
	}

	g := p.gate
	g.mu.Lock()
	g.claims[idOf(a)] = &claim{run: a.Run, copyBytes: p.bytes, since: time.Now(), isWritten: true}
	g.mu.Unlock()

	g.dropClaimAtEnd(ctx, idOf(a))
}

// newBytesLocked returns the bytes of a claim, without the downloads that other attempts have claimed.
func (g *gate) newBytesLocked(id attemptID, c *claim) int64 {
	bytes := c.copyBytes
	shared := g.comingBlobsLocked(id)
	for hash, size := range c.blobs {
		if shared[hash] == 0 {
			bytes += size
		}
	}
	return bytes
}

// comingBlobsLocked returns the blobs that attempts other than id may still have to download.
func (g *gate) comingBlobsLocked(id attemptID) map[string]int64 {
	blobs := map[string]int64{}
	for other, c := range g.claims {
		if other != id && !c.isWritten {
			maps.Copy(blobs, c.blobs)
		}
	}
	return blobs
}

// space is an estimate of the disk at one moment, in bytes.
type space struct {
	free     int64 // not counting what other attempts have yet to write
	freeable int64 // unused cache entries and idle directories
	reserve  int64 // should stay free for the writes of running tasks
}

// fits reports whether the given number of bytes can be written, evicting cache entries if
// necessary.
func (s space) fits(bytes int64) bool { return s.shortfall(bytes) <= s.freeable }

// shortfall returns how many bytes must be freed before the given number can be written.
func (s space) shortfall(bytes int64) int64 { return max(0, bytes+s.reserve-s.free) }

// measureLocked returns the space that the attempt id can use.
func (g *gate) measureLocked(id attemptID) (s space) {
	b := g.cache.cfg.Budget
	s.free, s.reserve = b.Space()
	if b != nil {
		s.freeable = b.UnusedBytes() + g.cache.heldIdleBytes()
	}

	whenIdle := s.free + s.freeable
	for other, c := range g.claims {
		if c.isWritten {
			whenIdle += c.copyBytes
		} else if other != id {
			s.free -= c.copyBytes
		}
	}
	for _, size := range g.comingBlobsLocked(id) {
		s.free -= size
	}

	// On a disk that other programs have nearly filled, the whole reserve would never be free.
	s.reserve = min(s.reserve, max(0, whenIdle/2))
	return s
}
