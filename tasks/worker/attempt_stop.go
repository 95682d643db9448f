package worker

import "github.com/scagent/scagent/tasks"

// stopCause says why an attempt is stopped.
type stopCause uint8

const (
	byCancel   stopCause = iota + 1 // its master asked for it
	byTimeout                       // it reached its time limit
	byMove                          // giveBackLocked returned it to its master before its program started
	byGiveUp                        // its master is gone or does not want it, but may still want its checkpoint
	byDrop                          // nobody wants its outcome or its checkpoint
	byShutdown                      // BeginStop or Stop
	byVacate                        // Vacate
	byClose                         // Close

	byCancelAfterVacate // Vacate, and then a cancellation; set only by stop.add
)

// delivery says what is sent to the master when an attempt has ended.
type delivery uint8

const (
	sendOutcome delivery = iota
	sendCopies           // only the checkpoint: the attempt was given up, or has died with its agent
	dropOutcome          // nothing is sent, where sendOutcome would have applied
	dropCopies           // nothing is sent, where sendCopies would have applied
)

// stop records why an attempt is being stopped, and what follows from that. It is the zero value
// until the attempt is stopped.
type stop struct {
	cause    stopCause
	reason   tasks.StopReason // the reason that the runner is given
	killed   bool             // its grace period is over
	delivery delivery
}

// add records a cause for stopping the attempt, with the reason to give the runner. If there are
// several causes, these rules apply:
//
//   - The first cause and its reason win.
//   - Cancelling the task overrides a stop for the worker's sake. The task will not run again, so
//     its outcome keeps its files.
//   - Only tasks.StopKill cuts the grace period short, because a master repeats its request on each
//     new link.
//   - After byGiveUp, the master gets at most the checkpoint. After byDrop, it gets nothing.
//   - byClose undoes an earlier drop if the attempt is stopped for the worker's sake, which
//     includes byClose as the first cause. Otherwise it acts like byDrop.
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

// isGivenUp reports whether the attempt was given up, so that the master gets at most its
// checkpoint.
func (s *stop) isGivenUp() bool { return s.delivery == sendCopies || s.delivery == dropCopies }

// isDropped reports whether nothing at all will be sent to the master.
func (s *stop) isDropped() bool { return s.delivery == dropOutcome || s.delivery == dropCopies }
