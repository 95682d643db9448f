package schedule

import (
	"math"
	"slices"
	"time"
)

// This file decides whether a task whose worker still prepares it moves to an idle worker. A move wastes the preparation
// so far and rests on estimates, so the other worker must be clearly better.

const (
	// maxMoves bounds the moves of a task.
	maxMoves = 3
	// moveFactor is how many times sooner the other worker must start the task, and minMoveGain by how much time.
	moveFactor  = 2
	minMoveGain = time.Second
	// A transfer shows its speed after minTransferAge. Other steps get minStepAge, since later tasks need their result too.
	minTransferAge = 2 * time.Second
	minStepAge     = 10 * time.Second
	// A task tries a worker of unknown speed only in its first move, and if the rest of its transfer takes trialFactor
	// times as long as the part that it wastes. The narrow link may be that of the sender.
	trialFactor = 30
)

// Preparation describes a task whose program has not started.
type Preparation struct {
	Task   *Task
	Worker *Worker // that prepares it
	Moves  int     // so far
	Age    time.Duration

	// InputBytes is the size of the inputs that its worker receives, and Left the estimated time for their rest. Both are 0 in other steps.
	InputBytes int64
	Left       time.Duration
}

// Taker is an idle worker, with what the caller knows of it.
type Taker struct {
	Worker         *Worker
	Incoming       int           // tasks that are about to move to it
	BytesPerSecond int64         // the speed of its downloads; 0: unknown
	SetupTime      time.Duration // that it has needed for the environment; a further slot may need it again
}

// IsDue reports whether the task has waited long enough for a move, and has one left.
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

// secondsLeft estimates the rest of p. A step without measurable progress is expected to last as long again.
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

// Sooner returns the taker to which the task of p should move, or nil.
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

// canTake reports whether k has room for t after its incoming tasks, and may run it.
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

// secondsToStart estimates how long k would prepare the task of p. It is infinite if nothing speaks for k.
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

// bytesToReceive estimates how much w would download for the task of p. In a step before the inputs it is 0, because
// the present worker would have to receive them too.
func (s *Scheduler) bytesToReceive(p *Preparation, w *Worker) float64 {
	files := s.filesOf(p.Task)
	if files == nil || p.InputBytes == 0 {
		return float64(p.InputBytes)
	}

	// Only the largest files are listed, and they stand for the others.
	var listed int64
	for _, f := range files.List {
		listed += f.Bytes
	}
	lacking := float64(listed-s.heldBytes(files, w)) / float64(listed)
	return lacking * float64(max(listed, p.InputBytes))
}
