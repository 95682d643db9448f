package worker

import "github.com/scagent/scagent/tasks"

// stopCause says why an attempt is stopped.
type stopCause uint8

const (
	byCancel   stopCause = iota + 1 // a request of its master
	byTimeout                       // its time limit
	byMove                          // Move
	byGiveUp                        // its master is gone or does not want it, and may still want its checkpoint
	byDrop                          // nobody wants anything of it
	byShutdown                      // BeginStop or Stop
	byVacate                        // Vacate
	byClose                         // Close

	byCancelAfterVacate // only stop.add sets it
)

// delivery says what the master gets of an attempt that has ended.
type delivery uint8

const (
	sendOutcome delivery = iota
	sendCopies           // only the checkpoint: the attempt was given up, or has died with its agent
	dropOutcome          // nothing, in place of sendOutcome
	dropCopies           // nothing, in place of sendCopies
)

// stop is the cause of an attempt's stop, with its consequences. It is zero until the attempt is stopped.
type stop struct {
	cause    stopCause
	reason   tasks.StopReason // that the runner gets
	killed   bool             // its grace is over
	delivery delivery
}

// add records a cause with its reason for the runner. If causes meet, these rules apply:
//
//   - The first cause and its reason count.
//   - The cancellation of a task replaces a cause of the worker: the task will not run again, so its outcome keeps the files.
//   - Only tasks.StopKill shortens the grace, because a master repeats its request on each new link.
//   - byGiveUp and byDrop reduce the delivery. byClose drops it too, unless the cause is the worker's: then it undoes a drop.
func (s *stop) add(cause stopCause, reason tasks.StopReason) {
	cancelsTask := cause == byCancel && reason != tasks.StopSuperfluous
	switch {
	case !s.hasBegun():
		s.cause = cause
		s.reason = reason
	case cancelsTask && s.cause == byVacate:
		s.cause = byCancelAfterVacate
	case cancelsTask && s.isForWorker():
		s.cause = byCancel
	}

	if reason == tasks.StopKill {
		s.killed = true
	}

	send, drop := sendOutcome, dropOutcome
	if s.isGivenUp() {
		send, drop = sendCopies, dropCopies
	}

	switch {
	case cause == byClose && s.isForWorker():
		s.delivery = send
	case cause == byClose, cause == byDrop:
		s.delivery = drop
	case cause == byGiveUp && s.delivery == sendOutcome:
		s.delivery = sendCopies
	}
}

// hasBegun reports whether the runner was asked to stop.
func (s *stop) hasBegun() bool { return s.reason != 0 }

// isForWorker reports whether the attempt is stopped for the sake of the worker, so that its task may run again.
func (s *stop) isForWorker() bool {
	return s.cause == byShutdown || s.cause == byVacate || s.cause == byClose
}

// beganWithVacate reports whether the first cause was byVacate.
func (s *stop) beganWithVacate() bool { return s.cause == byVacate || s.cause == byCancelAfterVacate }

// isGivenUp reports whether the master gets at most the checkpoint, see sendCopies.
func (s *stop) isGivenUp() bool { return s.delivery == sendCopies || s.delivery == dropCopies }

// isDropped reports whether the master gets nothing.
func (s *stop) isDropped() bool { return s.delivery == dropOutcome || s.delivery == dropCopies }
