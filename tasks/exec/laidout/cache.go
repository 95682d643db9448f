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
	// minWeight is that of the smallest inputs that are kept. Writing fewer costs no more than checking them.
	minWeight = 48 << 10

	// A list stops taking directories when so many more of its tasks have found them useless than useful.
	maxMisses  = 4
	maxTallies = 1024

	// These limit the memory for the records of the directories that no list holds.
	maxUnusedDirs    = 64
	maxUnusedEntries = 500_000

	// recheckTime is how long a scan holds for the next task of the same list.
	recheckTime = time.Second

	// A directory below MinWatchedEntries is watched for the rest of a list, once the tasks of that list have scanned
	// maxScannedEntries. One below minLateWatchedEntries never is, because its scan is as cheap as its events.
	maxScannedEntries     = 1024
	minLateWatchedEntries = 48
)

// MinWatchedEntries is the size of the smallest directory that the kernel watches from the start. Scanning fewer costs less than
// ending a watch. Only tests change it.
var MinWatchedEntries = 256

// Config configures a Cache.
type Config struct {
	// Dir is made for the idle directories. It is on the disk of the work directories, and its owner removes it.
	Dir    string
	User   *process.User  // of all tasks; nil: the agent's own
	Budget *budget.Budget // may be nil

	// Remove removes an entry with all below it, whatever their modes.
	Remove func(root *os.Root, name string) error
}

// Job says whom a directory serves.
type Job struct {
	Master, Owner string
	Setup         string // the path of a setup or a project, of which each slot has its own; may be empty
	Run           tasks.ID
	KeepsBytecode bool // see bytecode.go; the task must return no __pycache__
}

func (j Job) differsOnlyInRun(other Job) bool {
	j.Run = other.Run
	return j == other
}

// Cache has the laid-out directories of a worker. It is safe for concurrent use.
type Cache struct {
	cfg         Config        // constant
	trustsTimes func() bool   // constant
	fallbacks   *fallback.Log // constant; may be nil

	// watchProcesses is called before a task runs in dir. Tests replace it, to be independent of the machine's processes.
	watchProcesses func(dir string) survivorSearch

	gate        gate
	cannotClone atomic.Bool // see originals

	lists shared[List]
	bases shared[Plan]

	// mu guards the fields below, and the idle directories. It is not held over I/O.
	mu         sync.Mutex
	dirs       []*Dir      // the last one that was returned comes last
	holds      map[Job]int // a list keeps its directories in use between its tasks
	misses     map[Job]int // see maxMisses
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

func (u *usage) isIdleWith(minBytes int64) bool { return u.isIdle && u.weight >= minBytes }

// New returns a Cache under its budget. It makes nothing on disk.
func New(cfg Config) *Cache {
	c := &Cache{cfg: cfg, holds: map[Job]int{}, misses: map[Job]int{}}
	c.trustsTimes = sync.OnceValue(func() bool { return changes.TimesShowWrites(filepath.Dir(cfg.Dir)) })
	c.watchProcesses = func(dir string) survivorSearch { return listProcesses(dir).findSurvivors }
	c.gate = gate{cache: c, maxFills: maxFills(), users: map[attemptID]*user{}, jobs: map[Job]*jobCopies{}}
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

// Take returns a directory for a plan at once, or nil if the plan is too small. The caller must call Return or Abandon.
//
// Deprecated: use Admit, which waits for disk space.
func (c *Cache) Take(job Job, plan *Plan) *Dir {
	if plan.weight < minWeight {
		return nil
	}

	d, last := c.claimIdle(job, plan, time.Time{}, 0)
	if d == nil {
		d = c.addDir(job, plan)
	}

	c.prepare(d, last, job, plan)
	return d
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

	// The attempt fetches its own contents in any case. A disk without room for both needs the space of the directory for that.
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

// claimIdle takes an idle directory for a plan, and also returns its last use. It returns nil if there is none. Directories of other
// runs are compared with the plan only if they were returned since a time. Directories smaller than minBytes are ignored.
func (c *Cache) claimIdle(job Job, plan *Plan, since time.Time, minBytes int64) (d *Dir, last usage) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if d = c.ofRunLocked(job, minBytes); d != nil {
		c.tallyLocked(job, d.isUsefulFor(plan))
	} else if d = c.similarLocked(job, plan, since, minBytes); d == nil {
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

// takeForSpace takes idle directories with at least the given size out of use, the oldest first. The caller drops them.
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

// heldIdleBytes returns the size of the idle directories that lists hold. They give way on a full disk, as unused ones do.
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

func (c *Cache) ofRunLocked(job Job, minBytes int64) *Dir {
	for _, d := range slices.Backward(c.dirs) {
		if d.use.isIdleWith(minBytes) && d.use.job == job {
			return d
		}
	}
	return nil
}

// similarLocked returns an idle directory of the same owner, of which the plan has at least half of the names by weight. That
// is an earlier version of its inputs.
func (c *Cache) similarLocked(job Job, plan *Plan, since time.Time, minBytes int64) *Dir {
	for _, d := range slices.Backward(c.dirs) {
		if !d.use.isIdleWith(minBytes) || !d.use.job.differsOnlyInRun(job) || d.use.returnedAt.Before(since) {
			continue
		}

		var named int64
		for wanted := range plan.all {
			if e := d.has[wanted.Name]; e != nil {
				named += e.weight()
			}
			if 2*named >= d.use.weight-d.bytecodeWeight {
				return d
			}
		}
	}
	return nil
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

// addIdle makes a repaired directory available. ctx is that of its attempt.
func (c *Cache) addIdle(ctx context.Context, d *Dir) {
	// Under the lock of the gate, a waiting attempt sees the directory as one that it can use, before any sees it as free space.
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

// Close ends the watches of the idle directories. No attempt may run any more. c may be nil.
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
