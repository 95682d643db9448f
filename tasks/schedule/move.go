package schedule

import (
	"math"
	"slices"
	"time"
)

// This file decides whether a task that its worker is still preparing should move to an idle
// worker. A move wastes the preparation so far and relies on estimates, so the other worker must be
// expected to start the task in half the remaining time:
//   - After 2 s of waiting for inputs, a task moves to a worker that has them, or that has received
//     files fast enough in the last 10 minutes.
//   - Its first move may also be to a worker of unknown speed, if the rest of the inputs would take
//     30 times as long as the task has waited.
//   - After 10 s of waiting for a setup or an image, it moves to a worker that has prepared them in
//     half the time that the task has waited.
//
// A command that was submitted by itself doesn't move to a smaller worker or to the submitter's
// host to save an upload, unless it has no project and the rest of the upload would take a minute.

const (
	// maxMoves bounds the moves of a task.
	maxMoves = 3
	// To justify a move, the other worker must start the task moveFactor times sooner, and at least
	// minMoveGain sooner.
	moveFactor  = 2
	minMoveGain = time.Second
	// A task waiting for inputs may move after minTransferAge, when the transfer's speed is known.
	// Other steps get the longer minStepAge, because later tasks need their result too.
	minTransferAge = 2 * time.Second
	minStepAge     = 10 * time.Second
	// trialFactor governs moves to a worker of unknown speed. Only a task's first move may be one,
	// and only if the remaining transfer would take trialFactor times as long as the part that is
	// wasted. This is cautious because the slow link may be the sender's.
	trialFactor = 30
)

// Preparation describes a task whose program has not started.
type Preparation struct {
	Task   *Task
	Worker *Worker // the worker that is preparing it
	Moves  int     // how often it has moved
	Age    time.Duration

	// InputBytes is the size of the inputs that the worker is downloading, and Left is the
	// estimated time remaining. Both are 0 during other steps.
	InputBytes int64
	Left       time.Duration
}

// Taker is an idle worker to which a task could move, with the caller's measurements of it.
type Taker struct {
	Worker         *Worker
	Incoming       int           // tasks that are about to move to it
	BytesPerSecond int64         // its download speed; 0 if unknown
	SetupTime      time.Duration // how long it took to prepare the environment, which another slot may need again
}

// IsDue reports whether the task has waited long enough to be moved, and hasn't used up its moves.
func (p *Preparation) IsDue() bool {
	minAge := minStepAge
	if p.InputBytes > 0 {
		minAge = minTransferAge
	}
	if p.Task.isAside() { // a move wastes nothing
		minAge = 0
	}
	return p.Age >= minAge && p.Moves < maxMoves
}

// secondsLeft estimates the remaining preparation time. A step without measurable progress is
// expected to take as long again as it has taken so far.
func (p *Preparation) secondsLeft() float64 {
	if p.InputBytes > 0 {
		return p.Left.Seconds()
	}
	return p.Age.Seconds()
}

// IdleWorkers returns the workers at which a task of c would not wait for room.
func (s *Scheduler) IdleWorkers(c *Class) (idle []*Worker) {
	for _, w := range s.workers {
		if w != nil && c.fits[w.index].now && w.hasIdleSlots(c) {
			idle = append(idle, w)
		}
	}
	return idle
}

// Sooner returns the taker that would start p's task enough sooner to justify a move, or nil if
// there is none.
func (s *Scheduler) Sooner(p *Preparation, takers []Taker, now time.Time) (best *Taker) {
	s.now = now
	left := p.secondsLeft()
	least := min(left/moveFactor, left-minMoveGain.Seconds())

	for i := range takers {
		k := &takers[i]
		isLessPreferred := p.Task.Class.Score(k.Worker) < p.Task.Class.Score(p.Worker) // the program may run far slower there
		if k.Worker == p.Worker || isLessPreferred || p.undoesChoice(k.Worker) || !s.canTake(k, p.Task) {
			continue
		}

		if seconds := s.secondsToStart(p, k); seconds <= least {
			best = k
			least = seconds
		}
	}
	return best
}

// canTake reports whether k may run t, and has enough free slots for t after the tasks that are
// already moving to it.
func (s *Scheduler) canTake(k *Taker, t *Task) bool {
	w, c := k.Worker, t.Class
	if !s.mayRun(t, w) {
		return false
	}

	if c.resources != nil || t.Group.Apart != nil { // only an assignment shows whether a second task fits
		return k.Incoming == 0
	}
	return w.usedSlots()+w.others+(k.Incoming+1)*c.slotsOn(w) <= w.Info.Slots
}

// secondsToStart estimates how long k would take to prepare p's task. It returns infinity if there
// is no reason to expect k to be faster.
func (s *Scheduler) secondsToStart(p *Preparation, k *Taker) float64 {
	environment := p.Task.Class.environment
	if environment != 0 && !slices.Contains(k.Worker.environments, environment) {
		return math.Inf(1)
	}

	setup := k.SetupTime.Seconds()
	switch bytes := s.bytesToReceive(p, k.Worker); {
	case bytes == 0:
		return setup
	case k.BytesPerSecond > 0:
		return setup + bytes/float64(k.BytesPerSecond)
	case p.Moves == 0 && p.Left >= trialFactor*p.Age:
		return p.secondsLeft() / moveFactor
	}
	return math.Inf(1)
}

// bytesToReceive estimates how much w would have to download for p's task. It returns 0 if the
// current worker hasn't started on the inputs yet, because both workers would then have to download
// them.
func (s *Scheduler) bytesToReceive(p *Preparation, w *Worker) float64 {
	files := s.filesOf(p.Task)
	if files == nil || p.InputBytes == 0 {
		return float64(p.InputBytes)
	}

	// Only the largest files are listed, so extrapolate from them.
	var listed int64
	for _, f := range files.List {
		listed += f.Bytes
	}
	lacking := float64(listed-s.heldBytes(files, w)) / float64(listed)
	return lacking * float64(max(listed, p.InputBytes))
}
