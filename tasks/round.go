package tasks

// Round makes a run a part of an earlier job. A job consists of its first run and of the rounds that repeat its
// unsuccessful tasks. Agents make a Round when they prepare a retry. It does not change after the submission.
type Round struct {
	Job    ID  // the first run
	Number int // of this retry, from 1

	// Positions has, in ascending order, the position in the job of each task that the round repeats. A position is the
	// number of tasks that were submitted to the first run before the task.
	Positions []uint32
	// FirstNew is the position of its first task that repeats none, if it has the rest of a list.
	FirstNew int `codec:",omitempty"`

	// Failed, Cancelled and Lost count the results that the round replaces.
	Failed, Cancelled, Lost int
	// Done counts the successful results that it replaces, because their temporary files were lost.
	Done int `codec:",omitempty"`

	// Schedule is the schedule that has started the first run, if any.
	Schedule ID

	// Several says that the first run could have had several workers.
	Several bool
}
