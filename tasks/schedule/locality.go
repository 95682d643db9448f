package schedule

import (
	"slices"

	"github.com/scagent/scagent/tasks/store/holdings"
)

// This file steers tasks to the workers that already have their inputs. It only chooses among the
// tasks of one class and priority, and among the workers that have room. It therefore never leaves
// a worker idle, or makes another owner wait longer.
//
// A free worker looks for a task whose inputs it has among the next 64 tasks of equal priority, or
// up to 256 in large pools. If there is none, it takes another task. A task may be overtaken by
// about that many later tasks. Only a task's 8 largest inputs are considered.
//
// The master remembers which workers have a file of at least 128 KiB, and other workers fetch it
// from them. A restarted agent, a newly elected leader of the keepers and a temporary master start
// without that knowledge. They ask a worker for its inventory only when they send it a task with
// such inputs, so the inputs of their first tasks may be transferred again.

const (
	// A worker chooses among windowPerWorker tasks for each worker that matches, within these bounds.
	windowPerWorker = 8
	minWindow       = 64
	maxWindow       = 256

	// MinSavedBytes is the least amount of transfer that must be saved to justify choosing a busier
	// worker.
	MinSavedBytes = 1 << 20
)

// File is an input of a task.
type File struct {
	Key   holdings.Key
	Bytes int64
}

// Files lists the inputs of a task that influence where it should run.
type Files struct {
	List   []File
	passed int // how many later tasks have overtaken the task

	siblings holdings.Key // the key passed to AddSiblings, or zero
}

// AddSiblings makes tasks with the same key prefer the same worker. The key is treated as an extra
// input file, which a worker is assumed to have as soon as it gets one of those tasks.
func (f *Files) AddSiblings(key holdings.Key) {
	f.siblings = key
	f.List = append(f.List, File{Key: key, Bytes: MinSavedBytes})
}

// attractSiblings records that t is going to w, so that tasks with the same AddSiblings key prefer
// w.
func (s *Scheduler) attractSiblings(t *Task, w *Worker) {
	if files := s.filesOf(t); files != nil && files.siblings != (holdings.Key{}) {
		s.Hints.Note(files.siblings, w.ID)
	}
}

// affinity rates how well a queued task suits a worker, judging by where its inputs are. Higher is
// better.
type affinity int

const (
	promisedElsewhere affinity = iota // it was announced to another worker
	heldElsewhere                     // another worker holds more of its inputs
	neutral                           // no worker is better
	heldHere                          // the worker holds all of its inputs
)

// window returns how many unannounced tasks of c a worker examines when choosing one.
func (c *Class) window() int { return min(max(windowPerWorker*c.matching, minWindow), maxWindow) }

// filesOf returns t's input files, or nil if they don't influence where t runs.
func (s *Scheduler) filesOf(t *Task) *Files {
	if s.FilesOf == nil || t.Bound != nil {
		return nil
	}
	return s.FilesOf(t)
}

// choose returns the task to give to w, given that t is next in the queue. This is t or a later
// task that suits w better because of its inputs.
func (s *Scheduler) choose(t *Task, w *Worker) *Task {
	if t.Bound != nil || s.endsSearch(t, w) {
		return t
	}

	chosen := s.bestFrom(t, w)
	for o := range s.peersOf(t, w) {
		if o == chosen {
			break
		}

		if files := s.filesOf(o); files != nil {
			files.passed++
		}
		if a := s.announced.of[o]; a != nil {
			a.skipped++
		}
	}
	return chosen
}

// bestFrom searches the queue from t onwards, and returns the first task with the highest affinity
// to w. If all the tasks were announced to other workers, it returns the last one, whose inputs are
// the least likely to have been downloaded.
func (s *Scheduler) bestFrom(t *Task, w *Worker) (best *Task) {
	most := promisedElsewhere
	left := t.Class.window()

	for o := range s.peersOf(t, w) {
		if s.endsSearch(o, w) {
			if most == neutral && !s.wasPassedEnough(o) {
				return best
			}
			return o
		}

		affinity := promisedElsewhere
		if !s.isPromisedElsewhere(o, w) {
			affinity = s.affinityOf(o, w)
			left--
		}

		if affinity > most || most == promisedElsewhere {
			best = o
			most = affinity
		}
		if most == heldHere || left == 0 {
			break
		}
	}
	return best
}

// endsSearch reports whether the search for w's next task must stop at t, because t may not be
// skipped.
func (s *Scheduler) endsSearch(t *Task, w *Worker) bool {
	if s.filesOf(t) == nil {
		return !s.isPromisedElsewhere(t, w)
	}
	if s.wasPassedEnough(t) {
		return true
	}

	a := s.announced.of[t]
	return a != nil && !a.held && (a.to == w || s.isOverdue(a))
}

// wasPassedEnough reports whether t has been overtaken so often that it must go to the next free
// worker, wherever its inputs are.
func (s *Scheduler) wasPassedEnough(t *Task) bool {
	files := s.filesOf(t)
	return files != nil && files.passed >= t.Class.window()+s.announced.queued
}

// announceInPlaceOf picks the task to announce to w, searching from t, the first unannounced task.
// It returns nil if the queue is short and other workers have the inputs of all its tasks, because
// those workers will probably run them.
func (s *Scheduler) announceInPlaceOf(t *Task, w *Worker) *Task {
	best := t
	most := heldElsewhere
	left := t.Class.window()

	for o := range s.peersOf(t, w) {
		if s.announced.of[o] != nil {
			continue
		}

		if affinity := s.affinityOf(o, w); affinity > most {
			best = o
			most = affinity
		}

		left--
		if most == heldHere || left == 0 || s.filesOf(o) == nil {
			return best
		}
	}

	if most == heldElsewhere {
		return nil
	}
	return best
}

// affinityOf rates t for w by comparing how much of t's inputs w has with how much the other
// eligible workers have.
func (s *Scheduler) affinityOf(t *Task, w *Worker) affinity {
	files := s.filesOf(t)
	if files == nil {
		return neutral
	}

	lacking := s.lackingBytes(files, w)
	if lacking == 0 {
		return heldHere
	}

	for _, other := range s.holdersOf(t) {
		isRival := other != w && s.isOpen(other) && s.suits(t, other)
		if isRival && s.lackingBytes(files, other) < lacking {
			return heldElsewhere
		}
	}
	return neutral
}

// lackingBytes returns the size of the files that w probably has to fetch. It ignores a file whose
// list of holders is full, because w may be one of many unlisted holders.
func (s *Scheduler) lackingBytes(files *Files, w *Worker) (n int64) {
	for _, f := range files.List {
		holders := s.Hints.Holders(f.Key)
		if len(holders) < holdings.MaxHolders && !slices.Contains(holders, w.ID) {
			n += f.Bytes
		}
	}
	return n
}

// holdersOf returns the workers that match t and hold one of its files.
func (s *Scheduler) holdersOf(t *Task) (holders []*Worker) {
	for _, f := range s.filesOf(t).List {
		for _, id := range s.Hints.Holders(f.Key) {
			w := s.byID[id]
			if w != nil && t.Class.fits[w.index].now && !slices.Contains(holders, w) {
				holders = append(holders, w)
			}
		}
	}
	return holders
}

// heldBytes returns the size of the files that w is known to hold.
func (s *Scheduler) heldBytes(files *Files, w *Worker) (n int64) {
	for _, f := range files.List {
		if slices.Contains(s.Hints.Holders(f.Key), w.ID) {
			n += f.Bytes
		}
	}
	return n
}

// preferHolder returns the worker that has the most of t's inputs, among picked and the workers
// that suit t equally well.
func (s *Scheduler) preferHolder(t *Task, picked *Worker) *Worker {
	files := s.filesOf(t)
	if files == nil {
		return picked
	}

	best := picked
	most := s.heldBytes(files, picked)
	worthMoreLoad := most + MinSavedBytes

	for _, w := range s.holdersOf(t) {
		held := s.heldBytes(files, w)
		savesMuch := held >= worthMoreLoad
		if t.Class.holdsInVain(w, picked, savesMuch) {
			continue
		}

		isWorthIt := savesMuch || w.load() <= picked.load()
		isBetter := held > most || held == most && w.load() < best.load()
		if isWorthIt && isBetter && s.canReplace(w, picked, t) {
			best = w
			most = held
		}
	}
	return best
}

// canReplace reports whether w can start t at once, and suits it as well as picked, apart from the load.
func (s *Scheduler) canReplace(w, picked *Worker, t *Task) bool {
	c := t.Class
	if !w.hasFreeSlots(c) || !w.hasRoom(c) || !s.mayRun(t, w) {
		return false
	}

	isColder := c.prefersWarm() && c.warmthOf(w) < c.warmthOf(picked)
	losesMounts := c.mountRank(w) < c.mountRank(picked) && c.mountsKeepTaskOn(picked)
	return !isColder && !losesMounts && c.Score(w) >= c.Score(picked)
}
