package schedule

import "github.com/scagent/scagent/tasks/internal/moves"

// Step is the phase that a Task's current attempt has reached, as far as the master knows.
type Step uint8

const (
	NoAttempt Step = iota // the task is queued or has ended
	Assigned              // has a worker, and waits for the connection
	Recording             // is being written to the journal, and is sent after that
	Offered
	Accepted // waits in the worker's queue or for its grant
	Granting // the grant is being written to the journal, and is sent after that
	Granted
	Started
	Ending // is over and its slots are free, but the master is still storing its result
)

// Steps lists the allowed transitions of an attempt. A broken link can lose a worker's answers, so
// an attempt may skip steps.
var Steps = moves.New("an attempt", map[Step][]Step{
	NoAttempt: {Assigned},
	Assigned:  {NoAttempt, Recording, Offered},
	Recording: {NoAttempt, Assigned, Offered},
	Offered:   {NoAttempt, Accepted, Granted, Started, Ending},
	Accepted:  {NoAttempt, Granting, Granted, Started, Ending},
	Granting:  {NoAttempt, Accepted, Granted, Started, Ending},
	Granted:   {NoAttempt, Started, Ending},
	Started:   {NoAttempt, Ending},
	Ending:    {NoAttempt},
})

func (s Step) String() string {
	return moves.Name(s, "none", "assigned", "recording", "offered", "accepted", "granting", "granted", "started", "ending")
}

// Advance sets t's step, and is the only function that does so. If Steps doesn't allow the
// transition, Check reports it later. Moving to NoAttempt or Ending frees slots, so the master must
// use Release or Free for those.
func (s *Scheduler) Advance(t *Task, to Step) {
	if err := Steps.Use(t.Step, to); err != nil {
		s.badStep = err
	}
	t.Step = to

	if to == Started {
		s.noteAnswer(t)
	}
}
