package schedule

import "github.com/scagent/scagent/tasks/internal/moves"

// Step is the phase of the attempt that a Task stands for, as far as the master knows.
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
	Ending // is over, and its room is free: the master still stores its result
)

// Steps has the transitions of an attempt. A broken link can lose a worker's answers, so an attempt may skip steps.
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

// Advance is the only function that changes the step of t. Check reports a transition that Steps lacks.
// The steps NoAttempt and Ending change the room of a worker, so the master reaches them by Release and Free.
func (s *Scheduler) Advance(t *Task, to Step) {
	if err := Steps.Use(t.Step, to); err != nil {
		s.badStep = err
	}
	t.Step = to
}
