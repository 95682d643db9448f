package proctable

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// maxNewIDs is how many ids an update adds without a listing. For more, listing /proc is faster.
	maxNewIDs = 1000
	// maxListingAge is the time after which an update lists /proc in any case.
	maxListingAge = time.Minute
	// maxRounds limits how many times a search goes on to examine processes that started during the
	// search.
	maxRounds = 100
)

// Moment is a point in the order in which processes start. The zero value is before all processes.
type Moment uint64

// table has an entry for each process, and for each new id whose process may not be visible yet.
type table struct {
	list    func() map[int]uint64 // constant; listInodes, except in tests
	inodeOf func(pid int) uint64  // constant

	// mu guards the fields below. It is held while /proc is listed, so searches that wait need no listing of their own.
	mu      sync.Mutex
	ids     idTracker
	now     Moment
	byPID   map[int]*Process
	ordered []*Process // sorted by moment

	listedAt   time.Duration // time of the latest listing, according to Clock
	listedSize int           // len(byPID) after the latest listing
	isComplete bool          // the latest listing has succeeded
}

var host = newTable()

func newTable() *table {
	return &table{list: listInodes, inodeOf: inodeOf, ids: newIDTracker(), byPID: map[int]*Process{}}
}

// Now returns the present moment.
func Now() Moment { return host.present() }

// Since returns the processes that have started after a moment, and maybe some older ones. They may be dead. The sequence continues
// with those that start while it is read, because a process may fork and exit before it is visited. isComplete is false if /proc
// cannot be listed.
func Since(m Moment) (processes iter.Seq[*Process], isComplete bool) { return host.since(m) }

// All lists /proc afresh and returns all processes. Like the sequence from Since, it also yields
// processes that start while it is being read.
func All() iter.Seq[*Process] {
	host.mu.Lock()
	host.isComplete = false
	host.mu.Unlock()

	processes, _ := host.since(0)
	return processes
}

// IsOlder reports whether the process with an id is known to have started before a moment.
func IsOlder(pid int, m Moment) bool {
	host.mu.Lock()
	defer host.mu.Unlock()

	p := host.byPID[pid]
	return p != nil && p.moment <= m && !p.isGone.Load()
}

func (t *table) present() Moment {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.updateLocked()
	return t.now
}

func (t *table) since(m Moment) (iter.Seq[*Process], bool) {
	first := t.batchAfter(m)

	return func(yield func(*Process) bool) {
		b := first
		for range maxRounds {
			for _, p := range b.processes {
				if !p.IsOfRunningProgram() && !p.exists() {
					continue
				}
				if !yield(p) {
					return
				}
			}

			if b.lastID == 0 { // each further round would list /proc
				return
			}

			before := b.lastID
			if b = t.batchAfter(b.until); b.lastID == before && len(b.processes) == 0 {
				return
			}
		}
	}, first.isComplete
}

// batch contains the entries that were added between two moments.
type batch struct {
	processes  []*Process
	until      Moment
	isComplete bool
	lastID     int // the last id that the kernel had assigned, or 0 if unknown
}

func (t *table) batchAfter(m Moment) batch {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.updateLocked()

	start, _ := slices.BinarySearchFunc(t.ordered, m+1, func(p *Process, m Moment) int { return cmp.Compare(p.moment, m) })
	t.dropGoneLocked(start)
	return batch{processes: slices.Clone(t.ordered[start:]), until: t.now, isComplete: t.isComplete, lastID: t.ids.last}
}

func (t *table) updateLocked() {
	t.now++
	ids, areAll := t.ids.next()

	isBloated := len(t.byPID) > 2*t.listedSize+maxNewIDs
	isStale := Clock()-t.listedAt > maxListingAge
	needsListing := !areAll || !t.isComplete || isBloated || isStale

	for _, pid := range ids {
		// After wrapping around, the kernel skips the ids that are still in use.
		if known := t.byPID[pid]; known == nil || known.inode == 0 || !known.hasInode(t.inodeOf(pid)) {
			t.addLocked(pid)
		}
	}
	if needsListing {
		t.listLocked(areAll && t.isComplete)
	}
}

// hasInode reports whether p is certainly the process whose directory in /proc has the given inode
// number.
func (p *Process) hasInode(inode uint64) bool {
	const unknownInode = 1 // the kernel lists this number if it is short of memory

	return inode > unknownInode && inode == p.inode && !p.isGone.Load()
}

// isListedAs reports whether p is the process that a listing of /proc found with the given inode
// number. If p hasn't been listed before, only its id can be compared, and the answer depends on
// trustsID.
func (p *Process) isListedAs(inode uint64, trustsID bool) bool {
	if p.inode == 0 {
		return trustsID && !p.isGone.Load()
	}
	return p.hasInode(inode)
}

// addLocked makes a new entry for an id, in place of an earlier one.
func (t *table) addLocked(pid int) *Process {
	if earlier := t.byPID[pid]; earlier != nil {
		earlier.isReplaced = true
	}

	p := &Process{PID: pid, moment: t.now, added: Clock()}
	t.byPID[pid] = p
	t.ordered = append(t.ordered, p)
	return p
}

// listLocked lists /proc and updates the table to match. knowsAllIDs is true if no id can have been
// reused unnoticed since the previous listing.
func (t *table) listLocked(knowsAllIDs bool) {
	inodes := t.list()
	t.isComplete = len(inodes) > 0

	for _, pid := range slices.Sorted(maps.Keys(inodes)) {
		p := t.byPID[pid]
		if p == nil || !p.isListedAs(inodes[pid], knowsAllIDs || p.moment == t.now) {
			p = t.addLocked(pid)
		}

		p.inode = inodes[pid]
		p.wasSeen.Store(true)
	}

	for pid, p := range t.byPID {
		if _, isListed := inodes[pid]; !isListed {
			p.exists() // marks the entry if the process is gone, and not just hidden by hidepid
		}
	}
	t.dropGoneLocked(0)

	t.listedAt = Clock()
	t.listedSize = len(t.byPID)
}

// dropGoneLocked removes the entries in t.ordered[start:] that are gone or have been replaced.
func (t *table) dropGoneLocked(start int) {
	kept := slices.DeleteFunc(t.ordered[start:], func(p *Process) bool {
		if p.isReplaced {
			return true
		}

		isGone := p.isGone.Load()
		if isGone {
			delete(t.byPID, p.PID)
		}
		return isGone
	})
	t.ordered = t.ordered[:start+len(kept)]
}
