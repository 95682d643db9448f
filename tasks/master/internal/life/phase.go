package life

import "github.com/scagent/scagent/tasks/internal/moves"

// Phase is the stage that a task has reached. It determines which part of the master handles the
// task next.
type Phase uint8

const (
	Absent    Phase = iota // it is not in memory
	Accepting              // it is new, and no client knows of it
	Restoring              // the master reads it from the journal after a restart
	Blocked                // it is waiting for something outside the scheduler
	Queued                 // it is in a scheduler queue, or was assigned to a worker but not sent yet
	Sent                   // it has open attempts, and the one that clients see has not started
	Running                // the attempt that clients see has started
	Ending                 // its result is being written to the journal
	Ended                  // clients can see its result
)

// Phases lists the allowed transitions between a task's phases. A task skips Ending if its result
// doesn't have to wait for the journal.
var Phases = moves.New("a task", map[Phase][]Phase{
	Absent:    {Accepting, Restoring},
	Accepting: {Absent, Blocked, Queued, Ending, Ended},
	Restoring: {Blocked, Queued, Sent, Ending},
	Blocked:   {Sent, Blocked, Queued, Ending, Ended},
	Queued:    {Blocked, Queued, Sent, Ending, Ended},
	Sent:      {Blocked, Queued, Running, Ending, Ended},
	Running:   {Blocked, Queued, Sent, Ending, Ended},
	Ending:    {Ended},
})

func (p Phase) String() string {
	return moves.Name(p, "absent", "accepting", "restoring", "blocked", "queued", "sent", "running", "ending", "ended")
}

// HasAttempts reports whether a task in this phase has open attempts, which determine its next
// step.
func (p Phase) HasAttempts() bool { return p == Sent || p == Running }

// IsBeforeQueue reports whether the task is in memory but hasn't been handed to the scheduler yet.
func (p Phase) IsBeforeQueue() bool { return p == Accepting || p == Restoring || p == Blocked }

// RunPhase says whether the tasks of a run may start.
type RunPhase uint8

const (
	RunAccepting RunPhase = iota // it is being written to or read from the journal, and isn't listed yet
	RunPending                   // it waits for other jobs, for its time or for its workers; a schedule stays here
	RunActive                    // its tasks start, unless its pace limits them or it is on hold
	RunHalting                   // the master has decided to start no more tasks
	RunEnded                     // it accepts no more tasks, and all its tasks have ended
	RunDiscarded                 // it was never accepted
)

// RunPhases lists the allowed transitions between a run's phases.
var RunPhases = moves.New("a run", map[RunPhase][]RunPhase{
	RunAccepting: {RunPending, RunActive, RunDiscarded},
	RunPending:   {RunActive, RunHalting, RunEnded},
	RunActive:    {RunHalting, RunEnded},
	RunHalting:   {RunEnded},
})

func (p RunPhase) String() string {
	return moves.Name(p, "accepting", "pending", "active", "halting", "ended", "discarded")
}

// IsOpen reports whether the run was accepted, and has not ended.
func (p RunPhase) IsOpen() bool { return p == RunPending || p == RunActive || p == RunHalting }
