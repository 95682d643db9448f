package tasks

// Round is set only by scagent. It marks a run as a retry of an earlier job. A job consists of its
// first run and of its rounds, each of which repeats unsuccessful tasks. A Round does not change
// after the submission.
type Round struct {
	Job    ID  // the ID of the job's first run
	Number int // the number of this retry, from 1

	// Positions lists the tasks that the round repeats, in ascending order. A task's position is
	// the number of tasks that were submitted to the first run before it.
	Positions []uint32
	// FirstNew is the position of the round's first new task, if the round also runs the rest of an
	// interrupted list of inputs.
	FirstNew int `codec:",omitempty"`

	// Failed, Cancelled and Lost count the results that the round replaces.
	Failed, Cancelled, Lost int
	// Done counts the successful results that the round replaces because their temporary files were
	// lost.
	Done int `codec:",omitempty"`

	// Schedule is the schedule that started the first run, if any.
	Schedule ID

	// Several says that the first run is a batch, or that its target allowed several workers.
	Several bool
}
