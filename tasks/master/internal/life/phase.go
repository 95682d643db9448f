package life

import "github.com/scagent/scagent/tasks/internal/moves"

// Phase says where a task is, and so which part of the master takes its next step.
type Phase uint8

const (
	Absent    Phase = iota // it is not in memory
	Accepting              // it is new, and no client knows of it
	Restoring              // the master reads it from the journal after a restart
	Blocked                // it waits outside the scheduler, for a reason
	Queued                 // the scheduler has it in a queue, or has chosen a worker to which it was not sent yet
	Sent                   // it has open attempts, and the one that clients see has not started
	Running                // that attempt has started
	Ending                 // its result is on the way to the journal
	Ended                  // clients can see its result
)

// Phases has the transitions of a task. A task skips Ending if its result need not wait for the journal.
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

// HasAttempts reports whether the open attempts of the task decide its next step.
func (p Phase) HasAttempts() bool { return p == Sent || p == Running }

// IsBeforeQueue reports whether the task is in memory, and the scheduler is still to get it.
func (p Phase) IsBeforeQueue() bool { return p == Accepting || p == Restoring || p == Blocked }

// RunPhase says whether the tasks of a run may start.
type RunPhase uint8

const (
	RunAccepting RunPhase = iota // it is being written to the journal or read from there, and is in no list
	RunPending                   // it waits for other jobs, for its time or for its workers; a schedule stays here
	RunActive                    // its tasks start, as far as its pace and a hold allow
	RunHalting                   // the master has decided to start no more tasks
	RunEnded                     // it is sealed, and all its tasks have ended
	RunDiscarded                 // it was never accepted
)

// RunPhases has the transitions of a run.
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
