package kept

import (
	"context"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/store/budget"
)

// The number of kept directories is limited as well as their size, because even an empty one needs
// open files and perhaps a mount.
const (
	maxOfRun = 20  // per job; its later failures are not kept
	maxDirs  = 200 // in total; the oldest directory is removed first
)

// Store manages the directories that a worker keeps after failed attempts. It is safe for
// concurrent use.
type Store struct {
	budget  *budget.Budget // constant; may be nil
	present sync.WaitGroup // counts the directories until they are removed

	// mu guards the fields below. It is not held during I/O or calls to the budget.
	mu      sync.Mutex
	dirs    []*dir // the oldest first
	lastKey int
	closed  bool
}

// dir is a kept directory.
type dir struct {
	// constant once it is in the Store
	key       string
	task, run tasks.ID
	label     string
	remains   *Remains
	door      process.Door
	shut      func()
	expiry    *time.Timer

	// guarded by Store.mu
	bytes    int64
	lastUse  time.Time
	visitors int
	expired  bool // remove it when its last visitor leaves
}

// NewStore returns an empty Store and registers it with the disk budget b, which may be nil.
func NewStore(b *budget.Budget) *Store {
	s := &Store{budget: b}
	b.Add(s)
	return s
}

// Run calls runner, and keeps the attempt's directory if the attempt fails. The Cause of the
// returned outcome says for how long the directory is kept, or why it isn't.
func (s *Store) Run(ctx context.Context, id, run tasks.ID, t *tasks.Task, runner func(context.Context) tasks.Outcome) tasks.Outcome {
	s.expire(func(d *dir) bool { return d.task == id }) // drop the directories of earlier attempts

	r := &Remains{store: s}
	out := runner(context.WithValue(ctx, remainsKey{}, r))
	if r.spec == nil || !IsFailure(out.Code) {
		r.remove()
		return out
	}

	if out.Cause.Is(tasks.CauseDiskFull) || out.Cause.Is(tasks.CauseRoomMade) {
		r.remove()
		return Refuse(out, tasks.NotKeptDiskFull)
	}

	d := &dir{task: id, run: run, label: labelOf(t), remains: r}
	if why := s.keep(d, t.KeepFailed); why != "" {
		return Refuse(out, why)
	}

	cause := out.Cause.OrZero()
	cause.KeptSeconds = int64(math.Ceil(t.KeepFailed.Seconds()))
	out.Cause = &cause
	return out
}

// Refuse records in a failed outcome why its directory is not kept. Other outcomes are returned
// unchanged.
func Refuse(out tasks.Outcome, why tasks.NotKept) tasks.Outcome {
	if IsFailure(out.Code) {
		cause := out.Cause.OrZero()
		cause.NotKept = why
		out.Cause = &cause
	}
	return out
}

// keep adds d to the store for the given period. If d can't be kept, keep removes it and returns
// the reason.
func (s *Store) keep(d *dir, period time.Duration) tasks.NotKept {
	bytes := d.remains.measure()
	d.bytes = bytes
	if added := s.add(d, period); !added {
		d.remains.remove()
		return tasks.NotKeptTooMany
	}

	if limit := s.budget.Limit(); bytes > limit { // the limit depends on the entries, so d is added first
		s.expire(d.is)
		return tasks.NotKeptTooLarge
	}

	if d.remains.isGivenUp.Load() {
		s.expire(d.is)
		return tasks.NotKeptPathNeeded
	}

	s.removeIf(func(old *dir) bool { return len(s.dirs) > maxDirs && old.visitors == 0 })
	s.budget.Trim()
	return ""
}

func (d *dir) is(other *dir) bool { return d == other }

// add adds d to s.dirs, starts its expiry timer and opens it to visitors. It returns false if the
// store is closed or already keeps maxOfRun directories of the same job.
func (s *Store) add(d *dir, period time.Duration) (added bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	ofRun := 0
	for _, other := range s.dirs {
		if other.run == d.run {
			ofRun++
		}
	}
	if s.closed || ofRun >= maxOfRun {
		return false
	}

	s.lastKey++
	d.key = strconv.Itoa(s.lastKey)
	d.lastUse = time.Now()
	d.shut = d.door.Open(process.HostAfter(d.remains.spec))
	d.expiry = time.AfterFunc(period, func() { s.expire(d.is) })

	s.dirs = append(s.dirs, d)
	s.present.Add(1)
	return true
}

// Len returns the number of directories.
func (s *Store) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.dirs)
}

// Enter returns a Door for running commands in the kept directory of a task, or nil if there is no
// such directory. The directory is not removed until the caller calls leave or the Store is closed.
func (s *Store) Enter(task tasks.ID) (door *process.Door, leave func()) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, d := range slices.Backward(s.dirs) {
		if d.task == task && !d.expired {
			d.visitors++
			return &d.door, func() { s.leave(d) }
		}
	}
	return nil, nil
}

func (s *Store) leave(d *dir) {
	bytes := d.remains.measure() // the visitor may have written files

	s.mu.Lock()
	d.visitors--
	d.bytes = bytes
	d.lastUse = time.Now()
	s.mu.Unlock()

	s.removeIf((*dir).isDueLocked)
	s.budget.Trim()
}

func (d *dir) isDueLocked() bool { return d.expired && d.visitors == 0 }

// expire removes the directories that match, each as soon as it has no visitor.
func (s *Store) expire(matches func(*dir) bool) {
	s.mu.Lock()
	for _, d := range s.dirs {
		d.expired = d.expired || matches(d)
	}
	s.mu.Unlock()

	s.removeIf((*dir).isDueLocked)
}

// removeIf removes the oldest directory that matches until none does. It calls matches with the lock held.
func (s *Store) removeIf(matches func(*dir) bool) (freed int64) {
	for {
		s.mu.Lock()
		i := slices.IndexFunc(s.dirs, matches)
		if i < 0 {
			s.mu.Unlock()
			return freed
		}

		d := s.dirs[i]
		s.dirs = slices.Delete(s.dirs, i, i+1)
		freed += d.bytes
		s.mu.Unlock()

		d.expiry.Stop()
		d.shut()
		d.remains.remove()
		s.present.Done()
	}
}

// Close kills any commands that are running in the kept directories, and removes the directories.
// It may be called twice.
func (s *Store) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()

	s.removeIf(func(*dir) bool { return true })
	s.present.Wait()
}
