package laidout

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/changes"
)

const (
	// minWeight is the size below which inputs aren't cached, because writing them again costs no
	// more than checking them.
	minWeight = 48 << 10

	// A job stops reusing directories once its tasks have found maxMisses more useless directories
	// than useful ones. The counts are reset when there are more than maxTallies jobs.
	maxMisses  = 4
	maxTallies = 1024

	// These limit the memory used for the records of directories that no job is holding.
	maxUnusedDirs    = 64
	maxUnusedEntries = 500_000

	// recheckTime is how long a scan of a directory stays valid for the next task of the same job.
	recheckTime = time.Second

	// A directory with fewer than MinWatchedEntries entries is scanned at first, and watched for
	// the rest of a job once that job's tasks have scanned maxScannedEntries entries. A directory
	// with fewer than minLateWatchedEntries is never watched, because scanning it is as cheap as
	// reading its events.
	maxScannedEntries     = 1024
	minLateWatchedEntries = 48
)

// MinWatchedEntries is the number of entries from which a directory is watched by the kernel right
// away. Scanning a smaller directory costs less than ending a watch. Only tests change it.
var MinWatchedEntries = 256

// Config configures a Cache.
type Config struct {
	// Dir is where idle directories are stored. It must be on the same disk as the work
	// directories. The Cache creates it, and the caller removes it.
	Dir    string
	User   *process.User  // the user that all tasks run as, or nil for the agent's user
	Budget *budget.Budget // may be nil

	// Remove removes an entry and everything below it, regardless of their permissions.
	Remove func(root *os.Root, name string) error
}

// Job identifies the tasks that may reuse a directory.
type Job struct {
	Master, Owner string
	Setup         string // path of a setup, which differs for each slot; may be empty
	Run           tasks.ID
	KeepsBytecode bool // keep Python's compiled modules; the task must not return any __pycache__
}

func (j Job) differsOnlyInRun(other Job) bool {
	j.Run = other.Run
	return j == other
}

// Cache stores a worker's reusable work directories. It is safe for concurrent use.
type Cache struct {
	cfg         Config        // constant
	trustsTimes func() bool   // constant
	fallbacks   *fallback.Log // constant; may be nil

	// watchProcesses is called before a task runs in dir. Tests replace it, to be independent of the machine's processes.
	watchProcesses func(dir string) survivorSearch

	gate        gate
	cannotClone atomic.Bool // set once the file system has refused to clone a file

	lists shared[List]
	bases shared[Plan]

	// mu guards the fields below, and the idle directories. It is not held over I/O.
	mu         sync.Mutex
	dirs       []*Dir      // the most recently returned directory is last
	holds      map[Job]int // jobs that keep their directories from being evicted between tasks
	misses     map[Job]int // compared with maxMisses
	lastNumber int
}

// usage is what a Cache knows of a Dir.
type usage struct {
	job    Job
	label  string
	weight int64
	isIdle bool

	takenAt, returnedAt time.Time
}

// New returns a Cache and registers it with cfg.Budget. It creates nothing on disk.
func New(cfg Config) *Cache {
	c := &Cache{cfg: cfg, holds: map[Job]int{}, misses: map[Job]int{}}
	c.trustsTimes = sync.OnceValue(func() bool { return changes.TimesShowWrites(filepath.Dir(cfg.Dir)) })
	c.watchProcesses = func(dir string) survivorSearch { return listProcesses(dir).findSurvivors }
	c.gate = gate{cache: c, maxFills: maxFills(), claims: map[attemptID]*claim{}, jobs: map[Job]*jobCopies{}}
	cfg.Budget.Add(c)
	return c
}

// Helps reports whether a plan for a task of a job is worth making. c may be nil.
func (c *Cache) Helps(job Job) bool {
	if c == nil || !isSupported {
		return false
	}

	c.mu.Lock()
	helps := c.misses[job] < maxMisses
	c.mu.Unlock()

	if !helps {
		c.fallbacks.Note(fallback.DirLittleInCommon, nil, "run", job.Run)
	}
	return helps
}

// prepare makes a directory ready for a plan. last is its last use, which is zero for a new directory.
func (c *Cache) prepare(d *Dir, last usage, job Job, plan *Plan) {
	previous := d.plan
	d.plan = plan
	d.isSealed = false

	if !last.isIdle {
		d.noteFallback(fallback.DirNoneIdle, nil)
		d.reset()
		return
	}

	// The attempt downloads its own inputs in any case. If the disk can't fit them next to the old
	// files, empty the directory to make space.
	if !c.cfg.Budget.CanFree(min(last.weight, plan.weight-plan.sharedWeight())) {
		d.noteFallback(fallback.DirNoSpace, nil)
		d.reset()
		return
	}

	err := d.edit(func(e *editor) error {
		isRecent := last.job == job && time.Since(last.returnedAt) <= recheckTime
		if !isRecent || d.snapshot.IsWatched() {
			if err := e.repair(); err != nil {
				return err
			}
		}

		e.watchIfScannedOften(last.job == job)
		return e.prepare(previous)
	})
	if err != nil {
		d.noteFallback(fallback.DirError, err)
		d.reset()
	}
}

func newUsage(job Job, plan *Plan) usage {
	return usage{job: job, label: plan.label(), weight: plan.weight, takenAt: time.Now()}
}

// claimIdle takes an idle directory for a plan, and also returns its previous use. It returns nil
// if there is none. It ignores directories of other runs that were returned before since.
func (c *Cache) claimIdle(job Job, plan *Plan, since time.Time) (d *Dir, last usage) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if d = c.ofRunLocked(job); d != nil {
		c.tallyLocked(job, d.isUsefulFor(plan))
	} else if d = c.similarLocked(job, plan, since); d == nil {
		return nil, usage{}
	}

	last, d.use = d.use, newUsage(job, plan)
	return d, last
}

// addDir returns a new directory, which does not exist on the disk yet.
func (c *Cache) addDir(job Job, plan *Plan) *Dir {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.lastNumber++
	d := &Dir{cache: c, name: strconv.Itoa(c.lastNumber), keepsBytecode: job.KeepsBytecode, use: newUsage(job, plan)}
	c.dirs = append(c.dirs, d)
	return d
}

// takeForSpace claims idle directories, oldest first, until their total size reaches bytes. The
// caller must drop them.
func (c *Cache) takeForSpace(bytes int64) (taken []*Dir) {
	if bytes <= 0 {
		return nil
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	for _, d := range c.dirs {
		if bytes > 0 && d.use.isIdle {
			d.use.isIdle = false
			bytes -= d.use.weight
			taken = append(taken, d)
		}
	}
	return taken
}

// heldIdleBytes returns the total size of the idle directories that jobs are holding between tasks.
// On a full disk, they are evicted just like unused ones.
func (c *Cache) heldIdleBytes() (bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, d := range c.dirs {
		if d.use.isIdle && !c.isUnusedLocked(d) {
			bytes += d.use.weight
		}
	}
	return bytes
}

func (c *Cache) ofRunLocked(job Job) *Dir {
	for _, d := range slices.Backward(c.dirs) {
		if d.use.isIdle && d.use.job == job {
			return d
		}
	}
	return nil
}

// similarLocked returns an idle directory from another run of the same owner that seems to contain
// an earlier version of the plan's inputs: at least half of its entries, by weight, have names that
// are in the plan. Among several, it returns the one with the most such weight. It may return nil.
func (c *Cache) similarLocked(job Job, plan *Plan, since time.Time) (best *Dir) {
	most := int64(-1)
	for _, d := range slices.Backward(c.dirs) {
		isCandidate := d.use.isIdle && d.use.job.differsOnlyInRun(job) && !d.use.returnedAt.Before(since)
		if !isCandidate || d.use.weight <= most {
			continue
		}

		var named int64
		for wanted := range plan.all {
			if e := d.has[wanted.Name]; e != nil {
				named += e.weight()
			}
		}
		if 2*named >= d.use.weight-d.bytecodeWeight && named > most {
			best, most = d, named
		}
	}
	return best
}

func (c *Cache) tallyLocked(job Job, isUseful bool) {
	if len(c.misses) > maxTallies {
		clear(c.misses)
	}

	if isUseful {
		c.misses[job]--
	} else {
		c.misses[job]++
	}
}

// addIdle makes a repaired directory available for reuse. ctx is the context of the attempt that
// returned it.
func (c *Cache) addIdle(ctx context.Context, d *Dir) {
	// Hold the gate's lock, so that a waiting attempt gets the chance to reuse the directory before
	// any attempt treats it as free space.
	c.gate.mu.Lock()
	job := c.markIdle(d)
	c.gate.reviewLocked()
	c.gate.mu.Unlock()

	budget.ReleaseAfterRun(ctx, func() { c.release(job) })
}

func (c *Cache) markIdle(d *Dir) Job {
	c.mu.Lock()
	defer c.mu.Unlock()

	d.use.weight = d.weight
	d.use.isIdle = true
	d.use.returnedAt = time.Now()
	c.forgetLocked(d)
	c.dirs = append(c.dirs, d)
	c.holds[d.use.job]++
	return d.use.job
}

func (c *Cache) forget(d *Dir) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forgetLocked(d)
}

func (c *Cache) forgetLocked(d *Dir) {
	c.dirs = slices.DeleteFunc(c.dirs, func(other *Dir) bool { return other == d })
}

// Close stops watching the idle directories. Call it only after all attempts have ended. c may be
// nil.
func (c *Cache) Close() {
	if c == nil {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	for _, d := range c.dirs {
		if d.use.isIdle {
			d.snapshot.Close()
		}
	}
}
