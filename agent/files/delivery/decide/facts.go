package decide

// Fact is a statement about a result and its place. It compares up to four versions of a file: the one that was sent to the
// task, the last delivered one, the present one, and the arriving one.
type Fact int8

// The facts. Versions are the same if their contents are.
const (
	// The present version.
	Absent            Fact = iota + 1
	IsDirectory            // only for -out
	AsArriving             // it is the arriving one
	AsSent                 // it is the sent one
	AsCovered              // it is a file of the project, over which -in has sent another
	AsDelivered            // it is a result, and has not changed since it arrived
	MadeByJob              // likewise, and it has not begun as a file of the user
	HasArrivingMode        // only for -out
	ChangedSinceSent       // the user or a task has written it since the submission
	SeemsEdited            // its times say that the user has changed it
	SeemsResult            // its times say that it has arrived since the submission
	IsTorn                 // it is what a power cut has left of the arriving one
	IsNewer                // than the arriving one
	IsLinkForFile          // it is a link, and was sent as a file
	FromFailedAttempt      // an earlier attempt of the same task has returned it
	FromOtherTask          // it is the unchanged result of another task
	FromNewerJob           // likewise, and its job was submitted later
	HasAddition            // a delivery of this task has begun to append to it
	OpenForWriting
	OpenForAppending // by all its writers

	// The arriving version.
	WasSent       // the task has got a version
	SentBeside    // by -in, so the project may never have had it
	ArrivesAsSent // the task has not changed it
	OnlyExtended  // it begins with the sent one, and is longer
	IsReused      // it is an earlier result, by -reuse

	// The place.
	InCache          // below a CACHEDIR.TAG, by which programs mark files that they can make again
	IsCommandOutput  // this command writes its output or its job log there
	IsClaimed        // this command has written a result of another job there
	WasDeliveredHere // the ledger has the task with this destination
	CatchesUp        // see CatchingUp
	StaysInGit       // an object, the configuration of a repository, or an index that stages the same

	// The task.
	IsDoubtful // it has succeeded, but may not have done all its work

	// The name.
	IsGitIndex // it is the index of a nested clone

	// Git LFS. A task has no copy of the LFS store, so git checks out pointers instead of files.
	ArrivesAsPointer // the arriving version is an LFS pointer
	PointsToPresent  // the arriving version is the LFS pointer for the present one
	PresentIsData    // the present version is a regular file, and not an LFS pointer
)

// not returns the opposite of a fact.
func not(f Fact) Fact { return -f }

// Facts reports whether a fact holds. It may read files, so the rules ask for cheap facts first.
type Facts func(Fact) bool
